package upgradesize

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate/statesource"
	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

const (
	interval = 3 * time.Second
	// leastBytes is the size of the smallest memory that is examined.
	leastBytes = gostate.LeastCensusBytes
	// A heap is counted again when its memory has grown by a sixteenth, or after recountAfter if it has run a message.
	growthShare  = 16
	recountAfter = time.Minute
	// repeatAfter is the least time between two warnings for one module in the log, since garbage comes and goes.
	repeatAfter = time.Hour
)

// Machine has the methods of *fsm.Machine that a Monitor uses.
type Machine interface {
	Status() fsm.MachineStatus
	View(context.Context, fsm.RoundNumber) (*fsm.StateView, error)
}

// Monitor keeps the warnings and estimates for the programs of a state machine. The zero value has no warnings.
type Monitor struct {
	stop     context.CancelFunc
	running  sync.WaitGroup
	findings atomic.Pointer[map[fsm.CanisterID]finding]
}

// finding is the result of a poll for one canister.
type finding struct {
	status      fsm.CanisterStatus // when the heap was counted
	isGoPackage bool
	isOld       bool
	heapBytes   uint64 // 0 if the heap cannot be read
	warning     string
}

// Start begins to watch machine, until Close.
func (m *Monitor) Start(machine Machine, logger *slog.Logger) {
	var ctx context.Context
	ctx, m.stop = context.WithCancel(context.Background())
	w := &watcher{machine: machine, logger: logger, counts: map[fsm.CanisterID]*count{}}
	m.running.Go(func() {
		for ctxwait.Sleep(ctx, interval) {
			m.findings.Store(new(w.poll(ctx)))
		}
	})
}

// Close waits until the Monitor no longer uses the machine.
func (m *Monitor) Close() {
	if m.stop != nil {
		m.stop()
		m.running.Wait()
	}
}

// Warning returns the warning for a canister, or "".
func (m *Monitor) Warning(id fsm.CanisterID) string { return m.finding(id).warning }

func (m *Monitor) finding(id fsm.CanisterID) finding {
	if all := m.findings.Load(); all != nil {
		return (*all)[id]
	}
	return finding{}
}

// watcher is the state of a Monitor's goroutine.
type watcher struct {
	machine Machine
	logger  *slog.Logger
	counts  map[fsm.CanisterID]*count
}

// count is the last count of a canister's heap.
type count struct {
	layout *gostate.Program // nil if the module is no Go package, or cannot be read
	isOld  bool
	heap   gostate.Census
	status fsm.CanisterStatus // at that time
	time   time.Time
	logged time.Time
}

func (c *count) isOutdated(now fsm.CanisterStatus) bool {
	hasGrown := now.PagesUsed > c.status.PagesUsed+c.status.PagesUsed/growthShare
	return hasGrown || now.Version != c.status.Version && time.Since(c.time) >= recountAfter
}

// poll examines the newest state, and logs new warnings.
func (w *watcher) poll(ctx context.Context) map[fsm.CanisterID]finding {
	status := w.machine.Status()
	large := slices.DeleteFunc(status.Canisters, func(c fsm.CanisterStatus) bool { return c.MemoryBytes < leastBytes })
	before := w.counts
	w.counts = map[fsm.CanisterID]*count{}
	if len(large) == 0 {
		return nil
	}
	view, err := w.machine.View(ctx, fsm.NewestRound)
	if err != nil { // the machine is closed
		return nil
	}
	defer view.Release() // an error would recur at the machine's own next release

	findings := map[fsm.CanisterID]finding{}
	for _, c := range large {
		contents, exists := view.Canister(c.ID)
		if !exists || contents.Module != c.Module {
			continue
		}
		counted := recount(before[c.ID], view, c)
		w.counts[c.ID] = counted

		p := program{name: c.Name, heap: counted.heap, limits: view.CanisterLimits(c.ID), isOld: counted.isOld,
			clusterRules: status.Rules}
		f := finding{status: counted.status, isGoPackage: counted.layout != nil, isOld: counted.isOld,
			heapBytes: counted.heap.Bytes}
		if f.heapBytes > 0 {
			f.warning = strings.Join(p.warnings(), "; ")
		}
		findings[c.ID] = f

		if f.warning != "" && (counted.logged.IsZero() || time.Since(counted.logged) >= repeatAfter) {
			counted.logged = time.Now()
			w.logger.Warn("the program is getting too large for an upgrade", "canister", c.Name, "why", f.warning)
		}
	}
	return findings
}

// recount returns the count of a canister's heap. It reuses last, which may be nil, unless that is outdated. A heap
// that cannot be read counts as empty.
func recount(last *count, view *fsm.StateView, c fsm.CanisterStatus) *count {
	isKnown := last != nil && last.status.Module == c.Module
	if isKnown && (last.layout == nil || !last.isOutdated(c)) {
		return last
	}

	source := statesource.Named(statesource.FromView(view), c.Name)
	if !isKnown {
		module, _ := source.Module() // a corrupt one has stopped the machine
		last = &count{isOld: !savesInParts(module)}
		last.layout, _ = gostate.ReadProgram(module)
	}
	last.heap, last.status, last.time = gostate.Census{}, c, time.Now()
	if last.layout != nil {
		if state, err := last.layout.Open(source.Memory); err == nil {
			last.heap, _ = state.Census()
		}
	}
	return last
}

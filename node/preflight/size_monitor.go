package preflight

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

// This file warns before the state of a Go package becomes too large for an upgrade. Its owner would be stuck
// with that code until data is deleted.
//
//	state ──gostate──▶ counters of the Go heap ──estimate──▶ fuel and bytes ──half of a ceiling──▶ log, status
//
// It also estimates the memory that a replica needs for an upgrade, by which the leader may refuse it (size_peak.go).
//
// It only reads the program's memory, so it works for modules of every release, and affects no outcome. A SizeMonitor
// has one goroutine.

const (
	sizePollInterval = 3 * time.Second
	// leastBytes is the size of the smallest memory that is examined.
	leastBytes = gostate.LeastCensusBytes
	// A heap is counted again when its memory has grown by a sixteenth, or after recountAfter if it has run a message.
	growthShare  = 16
	recountAfter = time.Minute
	// repeatAfter is the least time between two warnings for one module in the log, since garbage comes and goes.
	repeatAfter = time.Hour
)

// SizeMachine has the methods of *fsm.Machine that a SizeMonitor uses.
type SizeMachine interface {
	Status() fsm.MachineStatus
	View(context.Context, fsm.RoundNumber) (*fsm.StateView, error)
}

// SizeMonitor keeps the warnings and estimates for the programs of a state machine. The zero value has no warnings.
type SizeMonitor struct {
	stop     context.CancelFunc
	running  sync.WaitGroup
	findings atomic.Pointer[map[fsm.CanisterID]sizeFinding]
}

// sizeFinding is the result of a poll for one canister.
type sizeFinding struct {
	status      fsm.CanisterStatus // when the heap was counted
	isGoPackage bool
	isOld       bool
	heapBytes   uint64 // 0 if the heap cannot be read
	warning     string
}

// Start begins to watch machine, until Close.
func (m *SizeMonitor) Start(machine SizeMachine, logger *slog.Logger) {
	var ctx context.Context
	ctx, m.stop = context.WithCancel(context.Background())
	w := &sizeWatcher{machine: machine, logger: logger, counts: map[fsm.CanisterID]*heapCount{}}
	m.running.Go(func() {
		for ctxwait.Sleep(ctx, sizePollInterval) {
			m.findings.Store(new(w.poll(ctx)))
		}
	})
}

// Close waits until the SizeMonitor no longer uses the machine.
func (m *SizeMonitor) Close() {
	if m.stop != nil {
		m.stop()
		m.running.Wait()
	}
}

// Warning returns the warning for a canister, or "".
func (m *SizeMonitor) Warning(id fsm.CanisterID) string { return m.finding(id).warning }

func (m *SizeMonitor) finding(id fsm.CanisterID) sizeFinding {
	if all := m.findings.Load(); all != nil {
		return (*all)[id]
	}
	return sizeFinding{}
}

// sizeWatcher is the state of a SizeMonitor's goroutine.
type sizeWatcher struct {
	machine SizeMachine
	logger  *slog.Logger
	counts  map[fsm.CanisterID]*heapCount
}

// heapCount is the last count of a canister's heap.
type heapCount struct {
	layout *gostate.Program // nil if the module is no Go package, or cannot be read
	isOld  bool
	heap   gostate.Census
	status fsm.CanisterStatus // at that time
	time   time.Time
	logged time.Time
}

func (c *heapCount) isOutdated(now fsm.CanisterStatus) bool {
	hasGrown := now.PagesUsed > c.status.PagesUsed+c.status.PagesUsed/growthShare
	return hasGrown || now.Version != c.status.Version && time.Since(c.time) >= recountAfter
}

// poll examines the newest state, and logs new warnings.
func (w *sizeWatcher) poll(ctx context.Context) map[fsm.CanisterID]sizeFinding {
	status := w.machine.Status()
	large := slices.DeleteFunc(status.Canisters, func(c fsm.CanisterStatus) bool { return c.MemoryBytes < leastBytes })
	before := w.counts
	w.counts = map[fsm.CanisterID]*heapCount{}
	if len(large) == 0 {
		return nil
	}
	view, err := w.machine.View(ctx, fsm.NewestRound)
	if err != nil { // the machine is closed
		return nil
	}
	defer view.Release() // an error would recur at the machine's own next release

	findings := map[fsm.CanisterID]sizeFinding{}
	for _, c := range large {
		contents, exists := view.Canister(c.ID)
		if !exists || contents.Module != c.Module {
			continue
		}
		counted := recount(before[c.ID], view, c)
		w.counts[c.ID] = counted

		p := sizedProgram{name: c.Name, heap: counted.heap, limits: view.CanisterLimits(c.ID), isOld: counted.isOld,
			clusterRules: status.Rules}
		f := sizeFinding{status: counted.status, isGoPackage: counted.layout != nil, isOld: counted.isOld,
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
func recount(last *heapCount, view *fsm.StateView, c fsm.CanisterStatus) *heapCount {
	isKnown := last != nil && last.status.Module == c.Module
	if isKnown && (last.layout == nil || !last.isOutdated(c)) {
		return last
	}

	source := statesource.Named(statesource.FromView(view), c.Name)
	if !isKnown {
		module, _ := source.Module() // a corrupt one has stopped the machine
		last = &heapCount{isOld: !savesInParts(module)}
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

package fsm

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Config configures a Machine. Nothing in it may influence the replicated state.
type Config struct {
	// Engine compiles and runs modules; one per replica. It may be nil if no module is ever installed: the machine
	// still has sessions, checkpoints and the management canister.
	Engine *canister.Engine
	// Tracker finds dirty pages; nil or "" is memstore's default.
	Tracker memstore.Tracking
	// Store configures the store of the canisters' pages.
	Store memstore.StoreConfig
	// Workers bounds the canisters of a round that run in parallel; 0 means GOMAXPROCS.
	Workers int
	// RootsKept is the number of recent rounds whose roots are kept for Roots and for attestations; 0 means 65536.
	RootsKept int
	// StatesKept bounds the older states that View can return; 0 means 16, and a negative number none.
	StatesKept int
	// CanisterLog receives canisters' debug output; nil drops it. It is called from several goroutines.
	CanisterLog func(id CanisterID, text string)
	// RoundLog, if not nil, replaces a CanisterLog for the output of rounds. It also receives the round's time.
	RoundLog func(id CanisterID, time int64, text string)
	// OnModule is called for each canister that gets a new module. It runs on raft's FSM goroutine and must be quick;
	// nil ignores it.
	OnModule func(round RoundNumber, time int64, c CanisterStatus)
	// OnRound is called likewise with each round that has been applied. It must neither change nor keep its arguments.
	OnRound func(*Round, *RoundResult)
	// OnHeavy is called after each update, task or query that used at least HeavyFuel, from several goroutines. It must
	// be quick; nil ignores it.
	OnHeavy func(HeavyExecution)
	// OnStop, if not nil, is called once when the machine stops permanently, on the goroutine that found the cause. The
	// error is a *DivergedError, an *AuditError, a host failure, or corruption of the restored checkpoint
	// (snapshot.IsDamage). OnStop must not wait for raft.
	OnStop func(error)
	// ProveRestored makes the machine verify all files of a restored checkpoint in the background. Until a file is
	// verified, each of its pages is verified on first use, which adds the cost of finding the pages that each message
	// touched. Without ProveRestored, that cost remains for as long as the files are in use.
	//
	// The machine then keeps verifying the mapped pages at a low rate, since a disk can change them later. That
	// includes those of MapCheckpoint.
	ProveRestored bool
	// Observer receives the coverage of each execution if the Engine compiles with probes; nil ignores it.
	Observer canister.Observer
	// Trace observes the steps of each round; nil ignores them.
	Trace Tracer
}

// Machine is the replicated state machine of one replica. It implements raft.FSM and raft.ConfigurationStore (raft.go).
type Machine struct {
	cfg Config

	// The following fields are used by raft's FSM goroutine, and by MapCheckpoint. Both hold instances.
	state    State
	order    *sessionOrder
	names    map[string]CanisterID
	requests *requestIndex
	// limits caches the hash of the newest round's limits.
	limits hashedLimits
	// work is the running round, and zero between rounds. It is too large to allocate for each.
	work roundWork

	// instances is a semaphore of capacity 1 for the canisters' Wasm instances. A round, a restore or a step of Audit
	// holds it while it runs. It also guards rotation.
	instances chan struct{}
	rotation  rotation

	// composite lets one composite query run at a time (composite.go).
	composite sync.Mutex

	activity activity
	logs     canisterLogs

	// mu guards the fields below, which other goroutines read.
	mu       sync.RWMutex
	pages    *memstore.Store
	current  *published
	index    uint64
	roots    rootRing
	stopped  error
	advanced chan struct{} // closed and replaced when index or stopped changes
	ended    chan struct{} // closed when stopped is set
	pending  pendingTable
	window   window
}

// New returns a machine with the empty state of a new cluster.
func New(cfg Config) (*Machine, error) {
	if cfg.Workers == 0 {
		cfg.Workers = runtime.GOMAXPROCS(0)
	}
	if cfg.Tracker == nil || cfg.Tracker == memstore.Tracker("") {
		cfg.Tracker = memstore.TrackerAuto
	}
	if cfg.Trace == nil {
		cfg.Trace = noTrace{}
	}
	if cfg.RootsKept == 0 {
		cfg.RootsKept = 65536
	}
	if cfg.StatesKept == 0 {
		cfg.StatesKept = 16
	}
	pages, err := memstore.OpenStore(cfg.Store)
	if err != nil {
		return nil, fmt.Errorf("open page store: %w", err)
	}
	m := &Machine{cfg: cfg, roots: newRootRing(cfg.RootsKept), advanced: make(chan struct{}), ended: make(chan struct{})}
	m.instances = make(chan struct{}, 1)
	w := newWorld(newState(DefaultLimits()), pages)
	root, err := w.root()
	if err != nil {
		return nil, errors.Join(err, pages.Close())
	}
	m.enter(w, 0, root)
	return m, nil
}

// world is a State together with the resources that back it: the page store, the Wasm instances and the mapped
// checkpoint. New, Restore and MapCheckpoint each build a complete world before the machine switches to it.
type world struct {
	state State
	pages *memstore.Store
	live  map[*canister.Canister]struct{}
	names map[string]CanisterID
	// checkpoint is the checkpoint whose files the world maps, or nil.
	checkpoint   *snapshot.Checkpoint
	files        []restoredFile
	verification *verification
}

func newWorld(state State, pages *memstore.Store) world {
	return world{state: state, pages: pages, live: map[*canister.Canister]struct{}{}, names: map[string]CanisterID{}}
}

func (w *world) root() (pagetrie.Hash, error) {
	limits, err := hashLimits(w.state.Limits)
	if err != nil {
		return pagetrie.Hash{}, err
	}
	return w.state.root(w.pages, limits), nil
}

// close frees the world's resources. It closes the canisters before the page store, since their memories map its pages.
func (w *world) close() error {
	var errs []error
	for live := range w.live {
		errs = append(errs, live.Close())
	}
	if w.checkpoint == nil {
		return errors.Join(append(errs, w.pages.Close())...)
	}

	// A scrub that the closed store ends early must see why.
	w.verification.cancel()
	return errors.Join(append(errs, w.pages.Close(), w.checkpoint.Close())...)
}

// enter makes w the machine's state at a log index. The previous world is freed when its last user releases it.
func (m *Machine) enter(w world, index uint64, root pagetrie.Hash) {
	m.state = w.state
	m.names = w.names
	m.order = newSessionOrder(&w.state.sessions)
	m.requests = newRequestIndex(&w.state.requests)

	m.mu.Lock()
	m.pages = w.pages
	m.roots.reset()
	m.pending.reset(&w.state)
	m.mu.Unlock()

	shared := &sharedWorld{world: w}
	shared.wrote(&w.state)
	shared.mapped = shared.since()
	m.publish(&published{state: w.state, root: root, world: shared}, index)
	m.verifyRestored(&w)
}

func (m *Machine) canisterConfig(l canister.Limits, rules Rules) canister.Config {
	return canister.Config{Engine: m.cfg.Engine, Store: m.pages, Tracker: m.cfg.Tracker, Limits: l, Rules: rules,
		Observer: m.cfg.Observer}
}

// logOf returns the destination of a canister's debug output, or nil if it is discarded.
func (m *Machine) logOf(id CanisterID) func(string) {
	if m.cfg.CanisterLog == nil {
		return nil
	}
	return func(text string) { m.cfg.CanisterLog(id, text) }
}

// ApplyRound applies one round. It runs on raft's FSM goroutine, or alone when a log is replayed. An error means that
// the machine has stopped permanently, now or earlier.
func (m *Machine) ApplyRound(index uint64, round *Round) (*RoundResult, error) {
	m.instances <- struct{}{}
	defer func() { <-m.instances }()
	if err := m.Stopped(); err != nil {
		return nil, err
	}

	// Both checks concern the state of earlier rounds. A replica whose state is wrong must not build on it.
	if err := m.compare(round.Attested); err != nil {
		return nil, m.stop(err)
	}
	if err := m.auditSlices(round); err != nil {
		return nil, m.stop(err)
	}

	// The round works on a copy of the state, so a failure leaves m.state and the published state as they were.
	work := &m.work
	defer func() { *work = roundWork{} }()
	m.beginRound(work, round)
	root, err := work.outcome()
	if err != nil {
		return nil, m.stop(err)
	}
	m.state = work.next

	result := &RoundResult{Round: m.state.Round, Index: index, Time: m.state.Time, Root: root,
		Results: work.results, Completed: work.completed}
	for _, t := range work.turns {
		result.Fuel += t.fuel
	}

	// Until publish, m.current is the previous round's state, with which reportModules compares.
	m.reportModules(&m.current.state)
	m.publish(&published{state: m.state, root: root, world: m.current.world}, index)
	m.note(result)
	if m.cfg.OnRound != nil {
		m.cfg.OnRound(round, result)
	}
	return result, nil
}

// outcome runs the round and returns the resulting state root.
func (w *roundWork) outcome() (root pagetrie.Hash, err error) {
	defer pagetrie.CatchUnreadable(&err)
	if err := w.run(); err != nil {
		return root, err
	}

	limits, err := w.machine.limits.of(w.next.Limits)
	if err != nil {
		return root, err
	}
	w.machine.cfg.Trace.Hashing(true)
	defer w.machine.cfg.Trace.Hashing(false)
	return w.next.root(w.machine.pages, limits), nil
}

// compare checks the leader's attested root against the machine's own root for that round, and returns a *DivergedError
// if they differ. It returns nil if the machine no longer has its root for that round.
func (m *Machine) compare(a Attestation) error {
	if a.Round == 0 {
		return nil
	}

	m.mu.RLock()
	own, known := m.roots.get(a.Round)
	m.mu.RUnlock()
	if !known || own == a.Root {
		return nil
	}
	return &DivergedError{Round: a.Round, Own: own, Attested: a.Root, FoundAt: m.state.Round + 1}
}

// stop stops the machine and calls Config.OnStop, unless the machine has already stopped. It returns err.
func (m *Machine) stop(err error) error {
	m.mu.Lock()
	first := m.stopped == nil
	if first {
		m.endLocked(err)
	}
	m.mu.Unlock()
	if first && m.cfg.OnStop != nil {
		m.cfg.OnStop(err)
	}
	return err
}

// Stopped returns the error that stopped the machine, or nil while it runs.
func (m *Machine) Stopped() error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.stopped
}

// ErrClosed is returned by a closed machine.
var ErrClosed = errors.New("state machine is closed")

// Close stops the machine, without calling Config.OnStop. The machine's memory is freed when the last query and
// checkpoint have ended. Shut raft down before calling Close.
func (m *Machine) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped == nil {
		m.endLocked(ErrClosed)
	}
	if m.current == nil {
		return nil
	}
	current := m.current
	m.current = nil
	return errors.Join(m.window.shrink(m, 0), m.releaseLocked(current))
}

// WaitIndex waits until the machine has applied the log up to index. It fails if the machine has stopped or ctx ends.
// Only commands and configurations advance the machine's index: raft passes it no other entries.
func (m *Machine) WaitIndex(ctx context.Context, index uint64) error {
	for {
		m.mu.RLock()
		reached, stopped, advanced := m.index >= index, m.stopped, m.advanced
		m.mu.RUnlock()
		switch {
		case stopped != nil:
			return stopped
		case reached:
			return nil
		}
		select {
		case <-advanced:
		case <-ctx.Done():
			return fmt.Errorf("wait for log index %d: %w", index, ctx.Err())
		}
	}
}

// endLocked sets the reason why the machine has stopped.
func (m *Machine) endLocked(err error) {
	m.stopped = err
	close(m.ended)
	m.wakeLocked()
}

func (m *Machine) wakeLocked() {
	close(m.advanced)
	m.advanced = make(chan struct{})
}

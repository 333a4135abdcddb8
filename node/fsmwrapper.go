package node

import (
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/crashloop"
	"github.com/lockstep-raft/lockstep/node/internal/propose"
	"github.com/lockstep-raft/lockstep/node/internal/telemetry"
)

// fsmWrapper wraps the state machine to update metrics and notify the other parts of the replica.
type fsmWrapper struct {
	Machine
	// chunks is the state machine without its wrappers, or nil if it does not install modules from chunks.
	chunks chunked
	// core is the *fsm.Machine without its wrappers, or nil.
	core    *fsm.Machine
	metrics *telemetry.Metrics
	clocks  *propose.Clocks
	machineHooks
	// applied wakes the checkpoint loop.
	applied chan struct{}
	// captured is the round of the last state that Snapshot captured for a checkpoint. restored is the round of the
	// last checkpoint that Restore loaded.
	captured, restored atomic.Uint64
	// appliedBytes is the size of all rounds applied since the start, and of those that resumeSchedule has added.
	appliedBytes atomic.Uint64
	// optional is set while the checkpointer takes an optional checkpoint.
	optional atomic.Bool
	// running is the index of the entry that is being applied, 0 for none.
	running atomic.Uint64
	timer   roundTimer
	queries queryTimer
	// optimizing has the *fsm.Code of each call of Compile that waits for optimized code, as its keys.
	optimizing sync.Map
}

var (
	_ raft.FSM                = (*fsmWrapper)(nil)
	_ raft.ConfigurationStore = (*fsmWrapper)(nil)
)

// machineHooks holds the callbacks that fsmWrapper makes for applied rounds and committed configurations. They run on
// raft's FSM goroutine.
type machineHooks struct {
	// onRound is called with each applied round.
	onRound func(*raft.Log)
	// configured is called with each committed configuration.
	configured func(index uint64, c raft.Configuration)
	// crashLoop is told of each round and restored checkpoint. It may be nil.
	crashLoop *crashloop.Monitor
}

func newFSMWrapper(p *Parts, metrics *telemetry.Metrics, clocks *propose.Clocks, hooks machineHooks) *fsmWrapper {
	chunks, _ := p.Machine.(chunked)
	if p.Outcalls != nil {
		chunks = p.Outcalls
	}
	return &fsmWrapper{
		Machine: p.Machine, chunks: chunks, core: p.Outcalls, metrics: metrics, clocks: clocks, machineHooks: hooks,
		applied: make(chan struct{}, 1),
	}
}

// Apply implements raft.FSM.
func (c *fsmWrapper) Apply(entry *raft.Log) any {
	if c.crashLoop.Watches() {
		c.crashLoop.Begin(entry, uint64(c.Latest().Round)+1)
	}

	c.timer.begin()
	c.running.Store(entry.Index)
	response := c.Machine.Apply(entry)
	c.running.Store(0)
	c.timer.end()

	if result, ok := response.(*fsm.RoundResult); ok {
		c.metrics.ApplySeconds.Observe(c.timer.last().Seconds())
		c.metrics.ApplyNanoseconds.Add(uint64(c.timer.last()))
		c.metrics.Rounds.Inc()
		c.metrics.RoundsRun.Add(1)
		c.metrics.Messages.Add(float64(len(result.Results)))
		c.metrics.MessagesRun.Add(uint64(len(result.Results)))
		c.metrics.Tracer.Applied(entry, result)

		c.clocks.Applied(result.Time)
		c.crashLoop.Passed(entry.Index)
		c.onRound(entry)
		c.appliedBytes.Add(uint64(len(entry.Data)))
		select {
		case c.applied <- struct{}{}:
		default:
		}
	}
	return response
}

// chunked is implemented by state machines that support installing a module from previously uploaded chunks. Chunked
// returns the code that such a message would install, so that it can be compiled in advance.
type chunked interface {
	Chunked(*fsm.Message) (code fsm.Code, needed bool)
}

// CodeOf returns the Wasm code that msg installs or needs recompiled, so that it can be compiled before msg is
// proposed. It returns false if msg needs no compilation.
func (c *fsmWrapper) CodeOf(msg *fsm.Message) (fsm.Code, bool) {
	code, needed := fsm.CodeOf(msg, c.Limits())
	if c.chunks != nil && !needed {
		code, needed = c.chunks.Chunked(msg)
	}

	// An update with a module is a call of the management canister, which seldom reinstalls a large canister.
	mayUpgrade := code.Module != nil && (msg.Kind == fsm.KindUpgrade || msg.Kind == fsm.KindUpdate)
	code.Optimize = mayUpgrade && c.core != nil && c.core.IsLargeAndHot(code.Canister)
	return code, needed
}

// Compile implements Machine.
func (c *fsmWrapper) Compile(code fsm.Code) (hash canister.ModuleHash, refusal string, err error) {
	if code.Optimize {
		c.optimizing.Store(&code, nil)
		defer c.optimizing.Delete(&code)
	}
	return c.Machine.Compile(code)
}

// optimizingFor returns the sorted names of the canisters whose next module is being optimized.
func (c *fsmWrapper) optimizingFor() (names []string) {
	for code := range c.optimizing.Range {
		names = append(names, code.(*fsm.Code).Canister)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// StoreConfiguration implements raft.ConfigurationStore. It updates the membership first, so that a caller of WaitIndex
// sees the members of that index.
func (c *fsmWrapper) StoreConfiguration(index uint64, members raft.Configuration) {
	c.configured(index, members)
	c.Machine.StoreConfiguration(index, members)
}

// Snapshot implements raft.FSM.
func (c *fsmWrapper) Snapshot() (raft.FSMSnapshot, error) {
	captured, err := c.Machine.Snapshot()
	if err != nil {
		return nil, err
	}

	c.captured.Store(uint64(c.Status().Round))
	if c.optional.Load() {
		return optionalSnapshot{captured}, nil
	}
	return captured, nil
}

// Restore implements raft.FSM.
func (c *fsmWrapper) Restore(from io.ReadCloser) error {
	err := c.Machine.Restore(from)
	if err == nil {
		status := c.Status()
		c.restored.Store(uint64(status.Round))
		c.crashLoop.Passed(status.Index)
	}
	return err
}

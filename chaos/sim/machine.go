package sim

import (
	"fmt"
	"time"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Machine is the state machine of a simulated replica: an *fsm.Machine, or one from Seams.NewMachine.
type Machine interface {
	node.Machine
	// RestoreCheckpoint makes a checkpoint the machine's state, verified by its root.
	RestoreCheckpoint(*snapshot.Checkpoint) error
	// Stopped returns the reason why the machine has stopped permanently, or nil while it runs.
	Stopped() error
}

// newMachine creates a replica's state machine, or one for replay if replica is 0. cfg has no engine yet.
func (c *cluster) newMachine(replica int, opt string, cfg fsm.Config) (Machine, error) {
	onHeavy := cfg.OnHeavy
	cfg.OnHeavy = func(e fsm.HeavyExecution) {
		if c.heartbeat.beat(); onHeavy != nil {
			onHeavy(e)
		}
	}
	if c.seams.NewMachine != nil {
		return c.seams.NewMachine(replica, cfg)
	}
	var err error
	if cfg.Engine, err = c.engine(opt); err != nil {
		return nil, err
	}
	machine, err := fsm.New(cfg)
	if err != nil {
		return nil, err
	}
	return machine, nil
}

// engine returns the engine of an optimisation level; replicas of one level share it.
func (c *cluster) engine(opt string) (*canister.Engine, error) {
	opt = string(levelOf(opt, c.opts.Load))

	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.engines[opt]; e != nil {
		return e, nil
	}

	// Tiered replicas switch at some time in the first half of the run, among the faults.
	eighths := time.Duration(1 + c.plan.Seed/10%4)
	e, err := canister.NewEngine(canister.EngineConfig{
		CacheDir: c.opts.Modules,
		OptLevel: canister.OptLevel(opt),
		Warmup:   max(c.plan.Time.Run*eighths/8, time.Millisecond),
		Logger:   c.opts.Logger,
	})
	if err != nil {
		return nil, fmt.Errorf("open engine: %w", err)
	}
	c.engines[opt] = e
	return e, nil
}

package sim

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/internal/recorded"
	"github.com/lockstep-raft/lockstep/chaos/internal/storemodel"
	"github.com/lockstep-raft/lockstep/chaos/knobs"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// replayRecorded replays a log whose outcomes a release has recorded, with the options of one of the run's replicas.
// Its rounds are not the run's, so it reports them as round 0.
func (c *replayer) replayRecorded(ctx context.Context, visit func(check.Replayed) error) error {
	if c.opts.Turn.skipReplay {
		return errReplaySkipped
	}
	replica := int(c.plan.Seed % uint64(len(c.plan.Replicas)))
	o := c.plan.Replicas[replica]
	// The run has ended, so compiling cannot change its course. The run's own engines would count it (see prepare.go).
	engine, err := canister.NewEngine(canister.EngineConfig{CacheDir: c.opts.Modules})
	if err != nil {
		return fmt.Errorf("open engine: %w", err)
	}
	defer engine.Close()
	err = recorded.Replay(ctx, recorded.Config{
		Seed:        c.plan.Seed,
		Machine:     knobs.With(o, fsm.Config{Engine: engine, Tracker: memstore.Tracker(o.Tracker), Workers: o.Workers}),
		Checkpoints: knobs.With(o, snapshot.Config{Dir: filepath.Join(c.dir, "recorded"), Keep: o.Kept}),
		OnRound: func() error {
			c.heartbeat.beat()
			return visit(check.Replayed{})
		},
	})
	if err == nil || ctx.Err() != nil || isHostFailure(err) {
		return err
	}
	return visit(check.Replayed{From: fmt.Sprintf("a release's recording, with node %d's options,", replica+1), Err: err})
}

// replayGenerated compares generated checkpoints with a model. Like replayRecorded, it reports its steps as round 0.
func (c *replayer) replayGenerated(ctx context.Context, visit func(check.Replayed) error) error {
	if c.opts.Turn.skipReplay {
		return errReplaySkipped
	}
	err := storemodel.Run(ctx, storemodel.Config{Seed: c.plan.Seed, Dir: filepath.Join(c.dir, "generated"),
		OnStep: func() error {
			c.heartbeat.beat()
			return visit(check.Replayed{})
		}})
	if err == nil || ctx.Err() != nil || isHostFailure(err) {
		return err
	}
	return visit(check.Replayed{Err: err})
}

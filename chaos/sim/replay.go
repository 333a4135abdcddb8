package sim

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// replayer runs the applied log again on new state machines after the run has ended, for the checker
// "replay-equivalence".
type replayer struct {
	plan  *plan.Plan
	opts  *Options
	seams *Seams
	dir   string // for temporary files

	log       *appliedLog
	members   members
	heartbeat *heartbeat
	// newMachine creates a state machine that belongs to no replica.
	newMachine func(fsm.Config) (Machine, error)

	samples samples
}

func (c *cluster) newReplayer() *replayer {
	return &replayer{
		plan: c.plan, opts: &c.opts, seams: c.seams, dir: c.dir,
		log: c.log, members: c.members, heartbeat: &c.heartbeat,
		// The first replica's code is compiled already.
		newMachine: func(cfg fsm.Config) (Machine, error) { return c.newMachine(0, c.plan.Replicas[0].Opt, cfg) },
		samples:    samples{dir: c.dir, every: c.plan.Time.Run / samplesPerRun},
	}
}

// replays returns the final replays of the committed log: one from its origin and one from checkpoints of the run.
// With recorded, a replay of a recorded log and generated checkpoints follow (recorded.go).
func (c *replayer) replays(recorded bool) []check.Replay {
	_, origin, _ := c.origin()
	replays := []check.Replay{
		{Name: origin + ", tracker=" + string(c.referenceTracker()), Run: func(ctx context.Context, visit func(check.Replayed) error) error {
			return c.replay(ctx, nil, c.referenceTracker(), visit)
		}},
		{Name: "a checkpoint, tracker=cow", Run: func(ctx context.Context, visit func(check.Replayed) error) error {
			if err := c.replaySamples(ctx, visit); err != nil {
				return err
			}
			return c.replayCheckpoint(ctx, visit)
		}},
	}
	if recorded {
		replays = append(replays, check.Replay{Name: "a recorded log", Run: c.replayRecorded},
			check.Replay{Name: "generated checkpoints", Run: c.replayGenerated})
	}
	return replays
}

// errReplaySkipped is returned by the final replays if the run's Turn disables them. They are set up anyway, because
// all runs of a job must allocate identically up to their branch point.
var errReplaySkipped = errors.New("this run does not replay its log")

// replay replays the log on a new machine, from a checkpoint if one is given.
func (c *replayer) replay(ctx context.Context, from *snapshot.Checkpoint, t memstore.Tracker, visit func(check.Replayed) error) (err error) {
	if c.opts.Turn.skipReplay {
		return errReplaySkipped
	}

	// An older state would keep the instance that an upgrade or new limits have replaced. No audit reads that memory, so
	// the control must not choose it.
	control := &auditControl{Tracking: t}
	machine, err := c.newMachine(fsm.Config{Tracker: control, Workers: 1, RootsKept: rootsKept, StatesKept: -1})
	if err != nil {
		return err
	}
	defer func() {
		if closeErr := machine.Close(); err == nil { // do not wrap a reported difference
			err = closeErr
		}
	}()
	var after uint64
	if from != nil {
		if err := machine.RestoreCheckpoint(from); err != nil {
			return err
		}
		after = from.Index
	} else if err := c.restoreOrigin(machine); err != nil {
		return err
	}
	var applying node.Machine = machine
	if c.seams.Replays && c.seams.Machine != nil {
		applying = c.seams.Machine(0, machine)
	}
	for _, r := range c.log.all() {
		if r.entry.Index <= after {
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		entry := r.entry
		result, ok := applying.Apply(&entry).(*fsm.RoundResult)
		if !ok {
			return fmt.Errorf("entry %d: %w", entry.Index, machine.Stopped())
		}
		c.heartbeat.beat()
		if err := visit(replayed(r, result)); err != nil {
			return err
		}
	}
	if t != c.referenceTracker() { // only the first replay has the control
		return nil
	}
	return control.judge(machine, applying, visit)
}

var errAuditMissed = errors.New("the memory audit has missed it")

// judge runs the control, and reports a skip or a violation to visit. Its own error leaves the run undecided.
func (a *auditControl) judge(machine Machine, applying raft.FSM, visit func(check.Replayed) error) (err error) {
	round := uint64(machine.Status().Round)

	// The other trackers protect or replace pages between messages.
	skipped := "the run starts from more than 32 MiB of memory"
	if a.Tracking == memstore.TrackerCompare {
		skipped, err = a.run(machine, applying)
	}

	switch {
	case errors.Is(err, errAuditMissed):
		return visit(check.Replayed{Round: round, Err: err})
	case err != nil:
		return fmt.Errorf("the control of the memory audit could not run: %w", err)
	case skipped != "":
		return visit(check.Replayed{Skipped: "the control of the memory audit, since " + skipped})
	}
	return nil
}

func replayed(r *committedRound, result *fsm.RoundResult) check.Replayed {
	out := check.Replayed{Round: uint64(result.Round), Index: result.Index, Root: result.Root}
	for i := range result.Results {
		if i < len(r.ids) && r.ids[i].session != 0 {
			out.Results = append(out.Results, check.Result{Session: r.ids[i].session, Sequence: r.ids[i].sequence,
				Ran: ranIn(&result.Results[i]), Reply: digestOf(&result.Results[i])})
		}
	}
	return out
}

// replayCheckpoint replays the log from the oldest valid checkpoint that a replica still has. If there is none, or
// nothing was committed after it, it replays the whole log.
func (c *replayer) replayCheckpoint(ctx context.Context, visit func(check.Replayed) error) error {
	store, oldest := c.members.oldestCheckpoint()
	log := c.log.all()
	if oldest == nil || len(log) == 0 || log[len(log)-1].entry.Index <= oldest.Index {
		return c.replay(ctx, nil, memstore.TrackerCow, visit)
	}

	checkpoint, err := store.OpenCheckpoint(oldest.ID)
	if err != nil {
		return err
	}
	err = c.replay(ctx, checkpoint, memstore.TrackerCow, visit)
	if closeErr := checkpoint.Close(); err == nil {
		err = closeErr
	}
	return err
}

// restoreOrigin restores a new machine to the state that the run started from.
func (c *replayer) restoreOrigin(machine Machine) error {
	s := c.opts.Load.Start()
	if s == nil {
		return nil
	}
	checkpoint, err := snapshot.OpenDirLazily(s.Checkpoint)
	if err != nil {
		return err
	}
	return errors.Join(machine.RestoreCheckpoint(checkpoint), checkpoint.Close())
}

// origin describes the state at which the run's log starts: as a value for replay.Config.From, as a name for messages,
// and by its log index.
func (c *replayer) origin() (from, name string, index uint64) {
	if s := c.opts.Load.Start(); s != nil {
		return s.Checkpoint, "the stored state", max(s.Index, 1)
	}
	return replay.FromEmpty, "the empty state", 1
}

// referenceTracker returns the dirty-page tracker for the reference machines that replay the log.
func (c *replayer) referenceTracker() memstore.Tracker {
	if c.opts.Load.Start().Large() {
		return memstore.TrackerWholePage
	}
	return memstore.TrackerCompare
}

// newReferenceMachine creates a reference state machine for replays, in the state that the run started from. It uses
// one worker and referenceTracker, so that it does not depend on the replicas' options.
func (c *replayer) newReferenceMachine() (*fsm.Machine, error) {
	machine, err := c.newMachine(fsm.Config{Tracker: c.referenceTracker(), Workers: 1, RootsKept: rootsKept})
	if err != nil {
		return nil, err
	}
	if plain, ok := machine.(*fsm.Machine); ok {
		if err := c.restoreOrigin(plain); err != nil {
			return nil, errors.Join(err, plain.Close())
		}
		return plain, nil
	}
	return nil, errors.Join(errors.New("the states of this run's machines cannot be compared"), machine.Close())
}

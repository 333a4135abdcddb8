package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// replays returns the final replays of the committed log: one from its origin and one from checkpoints of the run.
// A replay of a recorded log may follow (recorded.go).
func (c *cluster) replays() []check.Replay {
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
	if c.knowsAnswers() {
		replays = append(replays, check.Replay{Name: "a recorded log", Run: c.replayRecorded})
	}
	return replays
}

// committedRounds returns the rounds that any replica has applied, in order.
func (c *cluster) committedRounds() []*committedRound {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.log), func(a, b *committedRound) int { return cmp.Compare(a.entry.Index, b.entry.Index) })
}

// errReplaySkipped is returned by the final replays if the run's Turn disables them. They are set up anyway, because
// all runs of a job must allocate identically up to their branch point.
var errReplaySkipped = errors.New("this run does not replay its log")

// replay replays the log on a new machine, from a checkpoint if one is given.
func (c *cluster) replay(ctx context.Context, from *snapshot.Checkpoint, t memstore.Tracker, visit func(check.Replayed) error) (err error) {
	if c.opts.Turn.skipReplay {
		return errReplaySkipped
	}
	control := &auditControl{Tracking: t}
	machine, err := c.newMachine(0, "", fsm.Config{Tracker: control, Workers: 1, RootsKept: rootsKept})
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
	for _, r := range c.committedRounds() {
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
func (c *cluster) replayCheckpoint(ctx context.Context, visit func(check.Replayed) error) error {
	var oldest *snapshot.Store
	var found *raft.SnapshotMeta
	for _, m := range c.members {
		inc := m.current()
		if inc == nil || !inc.ready() {
			continue
		}
		inc.mu.Lock()
		store := inc.rawStore
		inc.mu.Unlock()
		metas, err := store.List()
		if err != nil || len(metas) == 0 {
			continue
		}
		meta := metas[len(metas)-1]
		if found != nil && found.Index <= meta.Index {
			continue
		}
		if _, err := snapshot.Verify(filepath.Join(inc.files.Tree(), meta.ID), fsm.Hashing()); snapshot.IsDamage(err) {
			continue // a fault of the plan
		}
		oldest, found = store, meta
	}
	log := c.committedRounds()
	if found == nil || len(log) == 0 || log[len(log)-1].entry.Index <= found.Index {
		return c.replay(ctx, nil, memstore.TrackerCow, visit)
	}
	checkpoint, err := oldest.OpenCheckpoint(found.ID)
	if err != nil {
		return err
	}
	err = c.replay(ctx, checkpoint, memstore.TrackerCow, visit)
	if closeErr := checkpoint.Close(); err == nil {
		err = closeErr
	}
	return err
}

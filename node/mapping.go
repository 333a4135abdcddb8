package node

import (
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/internal/mapping"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// newMapper returns nil if the replica never maps its state.
func (c *checkpointer) newMapper(r *replica) *mapping.Mapper {
	if r.machine.core == nil {
		return nil
	}

	cfg := mapping.Config{
		Mode: r.cfg.MapState, Bytes: r.cfg.MapBytes, Quiet: r.cfg.MapQuiet,
		Machine: r.machine.core, Store: c.store, Checkpoint: c.takeOptional, Logger: r.logger,
		Voters: func() int { return len(r.peers.Roster().Voters()) },
	}
	if r.cfg.DataDir != "" {
		cfg.Dir = filepath.Join(r.cfg.DataDir, datadir.CheckpointsDir)
	}
	return mapping.New(cfg)
}

// takeOptional takes a checkpoint for a mapping or an extra backup. The log and the regular checkpoints stay as they
// would without it, so its failure is no failure of the replica's checkpoints.
func (c *checkpointer) takeOptional() error {
	c.machine.optional.Store(true)
	defer c.machine.optional.Store(false)
	return c.recorded(c.snapshotKeepingLog)
}

// newestIndexes returns the log indexes of the newest regular checkpoint and of the newest checkpoint, or 0 for none.
func (c *checkpointer) newestIndexes() (regular, newest uint64) {
	metas, _ := c.store.List() // the next checkpoint reports an error
	store, hasMarks := c.store.(interface{ IsOptional(id string) bool })
	for _, meta := range metas {
		newest = max(newest, meta.Index)
		if !hasMarks || !store.IsOptional(meta.ID) {
			regular = max(regular, meta.Index)
		}
	}
	return regular, newest
}

// resumeSchedule returns the round of the newest regular checkpoint, given that of the restored one, and charges the
// log between them to the budget. Otherwise a replica that keeps restarting from optional checkpoints would never
// compact its log.
func (c *checkpointer) resumeSchedule(restored uint64) (regularRound uint64) {
	regular, newest := c.newestIndexes()
	c.budget.beginAt(regular)

	var rounds uint64
	for index := regular + 1; index <= newest && rounds < restored && !c.quitting(); index++ {
		var entry raft.Log
		if c.log.GetLog(index, &entry) != nil { // at worst, the next checkpoint then comes early
			return 0
		}
		if entry.Type == raft.LogCommand {
			rounds++
			c.machine.appliedBytes.Add(uint64(len(entry.Data)))
		}
	}
	return restored - rounds
}

// optionalSnapshot writes its checkpoint with snapshot.State.Optional.
type optionalSnapshot struct{ raft.FSMSnapshot }

// Persist implements raft.FSMSnapshot.
func (s optionalSnapshot) Persist(sink raft.SnapshotSink) error {
	return s.FSMSnapshot.Persist(optionalSink{sink})
}

type optionalSink struct{ raft.SnapshotSink }

// WriteState implements the method of a sink that the state machine uses.
func (s optionalSink) WriteState(state snapshot.State) error {
	writer, ok := s.SnapshotSink.(interface{ WriteState(snapshot.State) error })
	if !ok {
		return fmt.Errorf("write checkpoint %s: a %T cannot take a state", s.ID(), s.SnapshotSink)
	}
	state.Optional = true
	return writer.WriteState(state)
}

package sim

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/sim/internal/stepcheck"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// These wrappers record a replica's activity in the history. They change nothing,
// but report the moments that faults wait for.

// watchedLog records what is written to the log.
type watchedLog struct {
	under raft.LogStore
	inc   *incarnation
}

func (w *watchedLog) FirstIndex() (uint64, error)            { return w.under.FirstIndex() }
func (w *watchedLog) LastIndex() (uint64, error)             { return w.under.LastIndex() }
func (w *watchedLog) GetLog(index uint64, e *raft.Log) error { return w.under.GetLog(index, e) }
func (w *watchedLog) StoreLog(e *raft.Log) error             { return w.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore.
func (w *watchedLog) StoreLogs(entries []*raft.Log) error {
	moment := w.momentOf(entries)
	if moment != "" {
		w.inc.notifyMoment(moment)
	}
	if len(entries) > 0 {
		w.inc.beginWrite(entries[0].Index)
	}
	w.inc.observe(stepcheck.Storing{Entries: entries})
	err := w.under.StoreLogs(entries)
	w.inc.endWrite(err)
	if err != nil {
		return err
	}
	for _, e := range entries {
		w.inc.record(history.Event{Kind: history.Appended, Index: e.Index, Term: e.Term, Digest: entryDigest(e)})
	}
	if moment == plan.AtFirstWrite {
		w.inc.notifyMoment(plan.AtElected)
	}
	return nil
}

// momentOf returns the plan.Moment that writing these entries represents: AtFirstWrite for a leader's no-op entry,
// AtMembers for a leader's configuration entry, and "" otherwise.
func (w *watchedLog) momentOf(entries []*raft.Log) plan.Moment {
	switch {
	case len(entries) == 0:
	case entries[0].Type == raft.LogNoop && w.inc.m.isLeader():
		return plan.AtFirstWrite
	case entries[0].Type == raft.LogConfiguration && w.inc.m.isLeader():
		return plan.AtMembers
	}
	return ""
}

// DeleteRange implements raft.LogStore.
func (w *watchedLog) DeleteRange(low, high uint64) error {
	last, err := w.under.LastIndex()
	if err != nil {
		return err
	}
	if err := w.under.DeleteRange(low, high); err != nil {
		return err
	}
	if low == 0 || last < low {
		return nil // nothing was there
	}
	kind := history.Compacted
	if high >= last {
		kind = history.Truncated
	}
	w.inc.record(history.Event{Kind: kind, Index: low, To: min(high, last)})
	return nil
}

// watchedCheckpoints records checkpoints, and waits for a slow disk at points where no locks are held.
type watchedCheckpoints struct {
	node.Checkpoints
	inc *incarnation
	raw *snapshot.Store
}

// IsOptional forwards snapshot.Store.IsOptional, which a node calls if its store has it.
func (w *watchedCheckpoints) IsOptional(id string) bool { return w.raw.IsOptional(id) }

// Create implements raft.SnapshotStore.
func (w *watchedCheckpoints) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := w.inc.m.faults.Stall(w.inc.dead); err != nil {
		return nil, err
	}
	sink, err := w.Checkpoints.Create(version, index, term, configuration, configurationIndex, t)
	if err != nil {
		return nil, err
	}
	return &watchedSink{SnapshotSink: sink, inc: w.inc, index: index, term: term}, nil
}

// Open implements raft.SnapshotStore.
func (w *watchedCheckpoints) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, reader, err := w.Checkpoints.Open(id)
	if err != nil {
		w.inc.recordReadError(checkpointIndex(id), err)
		return nil, nil, err
	}
	return meta, &openedCheckpoint{reader, *meta}, nil
}

// openedCheckpoint carries a checkpoint's description to the state machine that restores it.
type openedCheckpoint struct {
	io.ReadCloser
	meta raft.SnapshotMeta
}

// WrappedReadCloser implements raft.ReadCloserWrapper.
func (o *openedCheckpoint) WrappedReadCloser() io.ReadCloser { return o.ReadCloser }

// openedMeta returns the checkpoint metadata of a wrapped reader, or nil.
func openedMeta(r io.ReadCloser) *raft.SnapshotMeta {
	for {
		switch v := r.(type) {
		case *openedCheckpoint:
			return &v.meta
		case raft.ReadCloserWrapper:
			r = v.WrappedReadCloser()
		default:
			return nil
		}
	}
}

// watchedSink records a checkpoint as it is written.
type watchedSink struct {
	raft.SnapshotSink
	inc         *incarnation
	index, term uint64
	state       *checkpointState
	done        bool
}

// WriteState implements the optional sink method that the state machine uses.
func (w *watchedSink) WriteState(s snapshot.State) error {
	w.inc.m.checkpointsBegun.Add(1)
	w.inc.notifyMoment(plan.AtCheckpoint)
	if err := w.inc.m.faults.Stall(w.inc.dead); err != nil {
		return err
	}
	w.state = &checkpointState{s.Round, s.Root}
	err := w.SnapshotSink.(interface{ WriteState(snapshot.State) error }).WriteState(s)
	if err != nil {
		w.inc.recordRefusedCheckpoint(w.index, err)
	}
	return err
}

// Close implements raft.SnapshotSink.
func (w *watchedSink) Close() error {
	if w.done {
		return w.SnapshotSink.Close()
	}
	if err := w.inc.m.faults.Stall(w.inc.dead); err != nil {
		return errors.Join(err, w.SnapshotSink.Cancel())
	}
	if err := w.SnapshotSink.Close(); err != nil {
		return err
	}
	w.done = true
	inc := w.inc
	inc.observe(stepcheck.Published{Index: w.index})
	e := history.Event{Kind: history.Published, Index: w.index, Term: w.term}
	if w.state != nil {
		inc.m.c.setCheckpointState(inc.m.number, w.index, *w.state)
		e.Round, e.Root = w.state.round, w.state.root
		inc.record(e)
		if err := inc.m.c.replayer.samples.take(inc, w.index, e.Round); err != nil {
			inc.m.c.fail(err)
		}
		return nil
	}
	inc.mu.Lock()
	inc.received[w.ID()] = true
	inc.mu.Unlock()
	inc.record(e)
	inc.crashPoint(plan.InInstall, 1)
	return nil
}

// watchedMachine wraps the state machine, and records its calls in the history.
type watchedMachine struct {
	node.Machine
	inc    *incarnation
	cycles sender.CycleWatch
	// upgrades is nil if the run has none.
	upgrades *sender.UpgradeWatch
}

// Apply implements raft.FSM.
func (w *watchedMachine) Apply(entry *raft.Log) any {
	inc := w.inc
	if !inc.m.gate.Pass(inc.dead) {
		return ground.ErrDead
	}
	inc.recordStart()
	inc.observe(stepcheck.Applying{Index: entry.Index, Term: entry.Term})
	data := entry.Data
	response := w.apply(entry)
	if result, ok := response.(*fsm.RoundResult); ok {
		inc.recordApplied(entry, data, result)
		if e, changed := w.cycles.After(w.Status()); changed {
			inc.record(e)
		}
	}
	return response
}

// apply lets the first replica that applies an entry judge its upgrades. The others have the same states.
func (w *watchedMachine) apply(entry *raft.Log) any {
	if w.upgrades != nil && w.inc.m.c.log.at(entry.Index) == nil {
		return w.upgrades.Apply(w.Machine, entry, sender.MessagesOf(entry))
	}
	return w.Machine.Apply(entry)
}

// StoreConfiguration implements raft.ConfigurationStore.
func (w *watchedMachine) StoreConfiguration(index uint64, c raft.Configuration) {
	w.inc.recordStart()
	w.inc.observeConfiguration(index)
	w.inc.recordConfiguration(index, c)
	w.Machine.StoreConfiguration(index, c)
}

// Restore implements raft.FSM.
func (w *watchedMachine) Restore(from io.ReadCloser) error {
	inc, meta := w.inc, openedMeta(from)
	err := w.Machine.Restore(from)
	if err != nil {
		if meta != nil && !inc.recordReadError(meta.Index, err) {
			inc.record(history.Event{Kind: history.CheckpointRefused, Index: meta.Index, Text: err.Error()})
		}
		return err
	}
	if meta == nil {
		return nil
	}
	status := w.Machine.Status()
	inc.m.c.setCheckpointState(inc.m.number, meta.Index, checkpointState{uint64(status.Round), status.Root})
	inc.mu.Lock()
	received, sender := inc.received[meta.ID], inc.sender
	if !received {
		inc.restored = meta
	}
	inc.mu.Unlock()
	if received {
		inc.recordStart()
		inc.record(history.Event{Kind: history.Installed, Peer: uint8(sender), Index: meta.Index, Term: meta.Term,
			Round: uint64(status.Round), Root: status.Root})
		inc.crashPoint(plan.InRestore, 1)
	}
	return nil
}

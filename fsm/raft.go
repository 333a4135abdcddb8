package fsm

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

var (
	_ raft.FSM                = (*Machine)(nil)
	_ raft.ConfigurationStore = (*Machine)(nil)
)

// Apply applies one log entry; raft calls it on its FSM goroutine. The response is a *RoundResult, or the error with
// which the machine has stopped.
func (m *Machine) Apply(entry *raft.Log) any {
	if err := m.Stopped(); err != nil {
		return err
	}

	// Skipping a committed entry would make this replica diverge, so an unreadable one stops it.
	round, err := DecodeRound(entry.Data)
	if snapshot.IsOtherVersion(err) {
		return m.stop(fmt.Errorf("log index %d: %w", entry.Index, err))
	}
	if err != nil {
		return m.stop(fmt.Errorf("log index %d: %w: the log is damaged; restore this replica from its peers", entry.Index, err))
	}

	result, err := m.ApplyRound(entry.Index, round)
	if err != nil {
		return err
	}
	return result
}

// StoreConfiguration implements raft.ConfigurationStore. It only advances the applied index, since membership is not
// part of the state. Raft needs the index to advance to take a checkpoint that ends with a membership change.
func (m *Machine) StoreConfiguration(index uint64, _ raft.Configuration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.index = max(m.index, index)
	m.wakeLocked()
}

// Snapshot captures the newest state for a checkpoint, without a copy; raft calls it on its FSM goroutine. It fails
// if the state is backed by a checkpoint known to be corrupt, so that the corruption cannot spread. If a mapped file
// was truncated, it stops the machine: the writer would quarantine a checkpoint that may be whole again in a moment.
func (m *Machine) Snapshot() (raft.FSMSnapshot, error) {
	p, err := m.acquire()
	if err != nil {
		return nil, err
	}
	if c := p.world.checkpoint; c != nil && c.Damaged() {
		return nil, errors.Join(fmt.Errorf("the state was restored from checkpoint %s, which is damaged", c.ID), m.release(p))
	}
	if err := p.world.pages.CheckFiles(); err != nil {
		return nil, errors.Join(m.stop(err), m.release(p))
	}
	return &capture{machine: m, published: p}, nil
}

// capture is a state held for a checkpoint. Raft calls Persist concurrently with later rounds, and then Release.
type capture struct {
	machine   *Machine
	published *published
}

// Persist writes the checkpoint. The sink must come from snapshot.Store.Create.
func (c *capture) Persist(sink raft.SnapshotSink) error {
	err := c.persist(sink)
	c.machine.stopIfUnreadable(err)
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}

	// Close publishes the checkpoint. Only then can the next one be written as a difference from this state.
	if err := sink.Close(); err != nil {
		return err
	}
	c.published.world.wrote(&c.published.state)
	return nil
}

func (c *capture) persist(sink raft.SnapshotSink) error { return c.published.persist(sink) }

func (p *published) persist(sink raft.SnapshotSink) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	writer, ok := sink.(interface{ WriteState(snapshot.State) error })
	if !ok {
		return fmt.Errorf("write checkpoint %s: sink is a %T, which can't take a state", sink.ID(), sink)
	}

	state, err := p.checkpoint()
	if err != nil {
		return fmt.Errorf("write checkpoint %s: %w", sink.ID(), err)
	}
	return writer.WriteState(state)
}

// Release releases the captured state.
func (c *capture) Release() {
	if err := c.machine.release(c.published); err != nil {
		_ = c.machine.stop(fmt.Errorf("release checkpointed state: %w", err))
	}
}

// Restore replaces the whole state with a checkpoint's. It builds the new state and verifies its root before switching,
// so an error leaves the old state in place.
func (m *Machine) Restore(reader io.ReadCloser) error {
	if err := m.Stopped(); err != nil {
		return errors.Join(err, reader.Close())
	}

	// The checkpoint's files are mapped, not streamed. The restored state holds its own reference to them
	// (Machine.load).
	checkpoint, err := snapshot.FromReader(reader)
	if err != nil {
		return errors.Join(fmt.Errorf("restore: %w", err), reader.Close())
	}
	err = m.RestoreCheckpoint(checkpoint)
	return errors.Join(err, checkpoint.Close(), reader.Close())
}

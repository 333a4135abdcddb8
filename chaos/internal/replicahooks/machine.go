package replicahooks

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/sender"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// wrapMachine implements node.Wrap.Machine. It wraps the state machine to report its rounds and checkpoints.
func (j *journal) wrapMachine(under node.Machine) node.Machine {
	if j.rounds == nil && j.config != nil && j.config.Rounds != "" {
		j.rounds = story.NewRoundWriter(j.config.Rounds)
	}

	m := &journalMachine{Machine: under, journal: j, pending: map[fsm.Ref]messageID{}}
	if j.config != nil && j.config.WatchUpgrades {
		m.upgrades = &sender.UpgradeWatch{Record: j.emit}
		m.upgrades.Witness.Private = j.config.Private
	}
	return m
}

// messageID identifies a message by session and sequence number.
type messageID struct{ session, sequence uint64 }

// journalMachine wraps the state machine. It reports each round's root, and each session message's result before the
// client gets it. A wrong reply can thus be detected even when the states agree.
type journalMachine struct {
	node.Machine
	journal *journal
	// pending holds the IDs of the messages that this process has applied but that are still waiting for inter-canister
	// calls. It needs no lock, since raft applies one entry at a time.
	pending map[fsm.Ref]messageID
	cycles  sender.CycleWatch
	// upgrades may be nil.
	upgrades *sender.UpgradeWatch
}

// Restore implements raft.FSM.
func (m *journalMachine) Restore(from io.ReadCloser) error {
	reader, err := snapshot.ReaderBehind(from)
	if err != nil {
		return errors.Join(err, from.Close())
	}
	if err := m.Machine.Restore(from); err != nil {
		return err
	}
	m.journal.restored(reader.Manifest(), m.Latest())
	return nil
}

// Apply implements raft.FSM.
func (m *journalMachine) Apply(entry *raft.Log) any {
	messages, digest := sender.MessagesOf(entry), m.journal.applying(entry)
	var before pagetrie.Hash
	if m.journal.rounds != nil {
		before = m.Status().Root
	}
	response := m.apply(entry, messages)
	result, ok := response.(*fsm.RoundResult)
	if !ok {
		return response
	}
	if w := m.journal.rounds; w != nil {
		head := story.Head{Number: uint64(result.Round), Index: entry.Index, Before: before, After: result.Root}
		w.Add(story.Round{Head: head, Data: entry.Data})
	}

	if e, changed := m.cycles.After(m.Status()); changed {
		m.journal.emit(e)
	}
	for i := range min(len(messages), len(result.Results)) {
		message, r := &messages[i], &result.Results[i]
		var id messageID
		id.session, id.sequence = sender.MessageID(message)

		if r.Status == fsm.StatusPending {
			m.pending[r.Ref] = id
		} else {
			m.executed(result, uint32(i), id, r)
		}
		mayBeDefect := r.Status == fsm.StatusTrapped && !defect.IsOwnPanic(r.Text)
		if mayBeDefect && id.session == 0 && m.mayBePeriodic(message) {
			m.journal.emit(sender.PeriodicTrap(message, r))
		}
	}
	for i := range result.Completed {
		done := &result.Completed[i]
		m.executed(result, uint32(done.Ref.Position), m.pending[done.Ref], &done.Result)
		delete(m.pending, done.Ref)
	}
	m.journal.emit(history.Event{Kind: history.Applied, Index: entry.Index, Term: entry.Term, Digest: digest,
		Round: uint64(result.Round), Root: result.Root})
	return response
}

// apply lets only the leader judge an entry's upgrades. The others have the same states.
func (m *journalMachine) apply(entry *raft.Log, messages []fsm.Message) any {
	if m.upgrades != nil && m.journal.leads.Load() {
		return m.upgrades.Apply(m.Machine, entry, messages)
	}
	return m.Machine.Apply(entry)
}

// executed emits the Executed event of a completed message, unless the message has no session or did not run. A message
// that waited for inter-canister calls is reported with the round that completed it.
func (m *journalMachine) executed(round *fsm.RoundResult, slot uint32, id messageID, r *fsm.Result) {
	if id.session == 0 || !sender.Ran(r.Status) {
		return
	}
	e := history.Event{Kind: history.Executed, Index: round.Index, Round: uint64(round.Round), Slot: slot,
		Session: id.session, Sequence: id.sequence, Ran: uint64(r.Round),
		Digest: sender.Digest(r.Status, r.Reply, r.Text)}
	if history.IsRequest(id.session) {
		e.Text = r.Status.String()
	}
	m.journal.emit(e)
}

// mayBePeriodic reports whether this replica leads, and may have proposed a message without a session itself.
func (m *journalMachine) mayBePeriodic(message *fsm.Message) bool {
	callsPeriodic := m.journal.config != nil && m.journal.config.Periodic && m.journal.leads.Load()
	return callsPeriodic && message.Kind == fsm.KindUpdate && string(message.Arg) == appproperty.Arg
}

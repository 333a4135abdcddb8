package raftdrill

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/probe"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/raftfolder"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/gosource/ordered"
)

// replay is what a machine has done with a log.
type replay struct {
	// index is that of the last entry that it has passed.
	index             uint64
	commands, refused uint64
	restoreTime       time.Duration
	// sites has the reads of sources by entries.
	sites []protocol.Site
	// replies has a hash for each reply, if keepsReplies is set.
	replies      []reply
	keepsReplies bool
	// window is the number of entries that follow the first in a request.
	window int
}

type reply struct{ index, sum uint64 }

// advance applies the entries up to an index.
func (m *machine) advance(history raftfolder.History, to uint64) error {
	for m.index < to {
		m.Progress(fmt.Sprintf("replaying from %s: entry %d of %d", m.origin, m.index+1, to))
		logs, err := history.Read(m.index+1, to)
		if err != nil {
			return err
		}

		// As in raft, barriers and no-ops never reach the machine.
		var entries []protocol.Entry
		takesMembers := m.facts.IsBatching || m.facts.StoresConfiguration
		for i := range logs {
			if l := &logs[i]; l.Type == raft.LogCommand || l.Type == raft.LogConfiguration && takesMembers {
				entries = append(entries, session.EntryOf(l))
			}
		}

		for len(entries) > 0 {
			n, err := m.apply(entries)
			if err != nil {
				return err
			}
			entries = entries[n:]
		}
		m.index = logs[len(logs)-1].Index
	}
	return nil
}

// opOf returns the method that raft calls for an entry.
func (m *machine) opOf(e protocol.Entry) protocol.Op {
	switch {
	case m.facts.IsBatching:
		return protocol.ApplyBatch
	case e.Members != nil:
		return protocol.StoreConfiguration
	}
	return protocol.Apply
}

// apply gives the first entries to the machine, each in a call of its own, and returns their number.
func (m *machine) apply(entries []protocol.Entry) (int, error) {
	op := m.opOf(entries[0])
	entries = entries[:min(len(entries), 1+m.window)]
	if other := slices.IndexFunc(entries, func(e protocol.Entry) bool { return m.opOf(e) != op }); other >= 0 {
		entries = entries[:other]
	}

	out, err := m.send(protocol.Request{Op: op, Now: entries[0].AppendedAt, Key: entries[0].Index,
		Entries: entries[:1], Following: entries[1:]})
	if err != nil {
		return 0, locate(err, entries)
	}

	responses := append([]*protocol.Response{out}, out.Following...)
	for i, response := range responses {
		if err := m.noteResponse(entries[i], response); err != nil {
			return 0, locate(err, entries[i:i+1])
		}
	}

	// The process takes only as many as fit in a short time, and the others must be sent again.
	m.window = 2 * len(responses)
	return len(responses), nil
}

// locate notes in a failure that one of the entries has caused it.
func locate(err error, entries []protocol.Entry) error {
	if f, ok := errors.AsType[*failure](err); ok {
		f.at = &Range{First: entries[0].Index, Last: entries[len(entries)-1].Index}
		if len(entries) == 1 {
			f.data = entries[0].Data
		}
	}
	return err
}

func (m *machine) noteResponse(e protocol.Entry, out *protocol.Response) error {
	op := m.opOf(e)
	if err := m.failureIn(op, out); err != nil {
		return err
	}
	for _, site := range out.Sites {
		m.sites = ordered.Add(m.sites, site)
	}
	if op == protocol.ApplyBatch && out.Unreadable == "" && len(out.Answers) != 1 { // raft panics
		return &failure{op: op, what: "returns the wrong number of replies", origin: m.origin, node: m.node}
	}
	if e.Members != nil {
		return nil
	}

	answer := &image.Image{}
	if out.Unreadable != "" {
		m.caveat("some replies could not be read")
	} else if decoded, err := image.Decode(out.Answers[0]); err != nil {
		return err
	} else {
		answer = decoded
	}

	m.commands++
	if slices.Contains(out.Kinds, probe.Rejected) || session.IsRejection(answer) {
		m.refused++
	}
	if m.keepsReplies {
		m.replies = append(m.replies, reply{index: e.Index, sum: answer.Sum})
	}
	return nil
}

// pinpoint finds the entry at which a process has ended, where err only has a range. It returns any other error
// as it is.
func (d *drill) pinpoint(err error, from *raftfolder.Snapshot, history raftfolder.History) error {
	f, ok := errors.AsType[*failure](err)
	if !ok || f.at == nil || f.at.First == f.at.Last || f.isLimit {
		return err
	}

	again := d.withSnapshot(from, protocol.Variation{}, func(m *machine) (err error) {
		m.node = f.node
		for index := f.at.First - 1; index <= f.at.Last && err == nil; index++ {
			err = m.advance(history, index)
		}
		return err
	})
	return cmp.Or(again, err)
}

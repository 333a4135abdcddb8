package raftdrill

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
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
}

// reply has the hash of a whole reply, and that of outcomeOf.
type reply struct{ index, sum, outcome uint64 }

// advance applies the entries up to an index.
func (m *machine) advance(history raftfolder.History, to uint64) error {
	for m.index < to {
		m.Progress(fmt.Sprintf("replaying from %s: entry %d of %d", m.origin, m.index+1, to))
		logs, err := history.Read(m.index+1, to)
		if err != nil {
			return err
		}

		// As in raft, barriers and no-ops never reach the machine.
		ops := make([]session.Op, 0, len(logs))
		takesMembers := m.session.Machine.IsBatching || m.session.Machine.StoresConfiguration
		for i := range logs {
			if l := &logs[i]; l.Type == raft.LogCommand || l.Type == raft.LogConfiguration && takesMembers {
				// ApplyBatch gets one entry at a time too: a log does not record where batches ended.
				ops = append(ops, session.Apply{Entries: []protocol.Entry{session.EntryOf(l)}})
			}
		}

		if err := m.do(ops...); err != nil {
			return err
		}
		m.index = logs[len(logs)-1].Index
	}
	return nil
}

func (m *machine) noteReply(e protocol.Entry, r session.Reply) {
	if e.IsConfiguration() {
		return
	}
	if r.Value == nil {
		m.caveat("some replies could not be read")
		r.Value = &image.Image{}
	}

	if word, bit := e.Index/64, uint64(1)<<(e.Index%64); m.appliedBits[word]&bit == 0 {
		m.appliedBits[word] |= bit
		m.Applied++
	}

	m.commands++
	if r.IsRejected {
		m.refused++
	}
	if m.keepsReplies {
		m.replies = append(m.replies, reply{index: e.Index, sum: r.Value.Sum, outcome: outcomeOf(r.Value)})
	}
}

// locateCrash finds the entry at which a process has ended, where err only has a range. It returns any other error
// as it is.
func (d *drill) locateCrash(err error, from *raftfolder.Snapshot, history raftfolder.History) error {
	f, ok := errors.AsType[*failure](err)
	if !ok || f.at == nil || f.at.First == f.at.Last || f.isLimit() {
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

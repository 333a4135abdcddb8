package fsmcheck

import (
	"bytes"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"
)

// entry is one log entry that reaches a machine.
type entry struct {
	index      uint64
	term       uint64
	data       []byte
	extensions []byte
	membership bool // the entry is a Raft configuration change, not a command
	appended   time.Time
}

// log returns the entry as a new raft.Log with its own copy of the data.
func (e entry) log() *raft.Log {
	l := &raft.Log{Index: e.index, Term: e.term, Type: raft.LogCommand, Data: append([]byte(nil), e.data...), AppendedAt: e.appended}
	l.Extensions = bytes.Clone(e.extensions)
	if e.membership {
		l.Type = raft.LogConfiguration
	}
	return l
}

// script is the input to a state machine: log entries, and the position at which a snapshot is taken.
type script struct {
	entries []entry
	cut     int // number of entries applied before Snapshot is called
	late    int // number applied before Persist starts, in variants that delay it
	other   []entry
}

// epoch is the append time of every script's first entry.
var epoch = time.Date(2024, 2, 29, 23, 59, 0, 0, time.UTC)

// newEntries turns generated commands into log entries with plausible indexes, terms and times, starting after the
// given index. It inserts some configuration changes, and leaves gaps in the indexes for barriers and for the no-op
// entries of new leaders, which never reach a state machine.
func newEntries(r *rand.Rand, commands [][]byte, index uint64) []entry {
	var out []entry
	term, at := uint64(2), epoch
	add := func(e entry) {
		index++
		at = at.Add(time.Duration(1+r.IntN(3000)) * time.Millisecond)
		e.index, e.term, e.appended = index, term, at
		out = append(out, e)
	}
	add(entry{data: membership(r), membership: true})
	for _, data := range commands {
		switch r.IntN(40) {
		case 0: // a new leader: its no-op entry takes an index, but is not applied
			term++
			index++
		case 1: // a barrier: it takes an index, but is not applied
			index++
		case 2:
			add(entry{data: membership(r), membership: true})
		}
		add(entry{data: data})
	}
	return out
}

func membership(r *rand.Rand) []byte {
	var c raft.Configuration
	for _, id := range []string{"n1", "n2", "n3", "n4"}[:1+r.IntN(4)] {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id), Address: raft.ServerAddress(id + ":7000")})
	}
	return raft.EncodeConfiguration(c)
}

// without removes the entries in [from, to) and adjusts the snapshot's position.
func (s script) without(from, to int) script {
	moved := func(at int) int {
		if at <= from {
			return at
		}
		return max(from, at-(to-from))
	}
	s.entries = append(append([]entry(nil), s.entries[:from]...), s.entries[to:]...)
	s.cut, s.late = moved(s.cut), moved(s.late)
	return s
}

package fsmcheck

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

type (
	entry  = protocol.Entry
	script = check.Script
)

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
		e.Index, e.Term, e.AppendedAt = index, term, at
		out = append(out, e)
	}
	add(configuration(1 + r.IntN(4)))
	for _, data := range commands {
		switch r.IntN(40) {
		case 0: // a new leader: its no-op entry takes an index, but is not applied
			term++
			index++
		case 1: // a barrier: it takes an index, but is not applied
			index++
		case 2:
			add(configuration(1 + r.IntN(4)))
		}
		add(entry{Data: data})
	}
	return out
}

// configuration returns an entry for a cluster of n made-up members.
func configuration(n int) entry {
	var c raft.Configuration
	for i := range n {
		id := fmt.Sprint("n", i+1)
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id + ":7000")})
	}
	return session.EntryOf(&raft.Log{Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)})
}

// inPlaceOf returns e with the index, the term and the time of another entry.
func inPlaceOf(other, e entry) entry {
	e.Index, e.Term, e.AppendedAt = other.Index, other.Term, other.AppendedAt
	return e
}

// appendAgain appends e as the entry that follows the last one after a pause.
func appendAgain(entries []entry, e entry, pause time.Duration) []entry {
	e = inPlaceOf(entries[len(entries)-1], e)
	e.Index++
	e.AppendedAt = e.AppendedAt.Add(pause)
	return append(entries, e)
}

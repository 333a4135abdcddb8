package fsmcheck

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/check"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
)

type (
	entry  = protocol.Entry
	script = check.Script
)

// epoch is the clock of a generated log if none is given.
var epoch = time.Date(2024, 2, 29, 23, 59, 0, 0, time.UTC)

// continued returns commands as the entries that follow before. It inserts changes of members, and leaves gaps for
// barriers and for the no-op entries of new leaders, which never reach a machine.
func continued(before []entry, commands []fsmlog.Entry, clock time.Time, random *rand.Rand) (entries []entry) {
	last := entry{AppendedAt: clock}
	if len(before) > 0 {
		last = before[len(before)-1]
	}
	last.Term += 2
	add := func(e entry) {
		last.Index++
		last.AppendedAt = last.AppendedAt.Add(time.Duration(1+random.IntN(3000)) * time.Millisecond)
		entries = append(entries, inPlaceOf(last, e))
	}

	add(configuration(1 + random.IntN(4)))
	for _, c := range commands {
		switch random.IntN(40) {
		case 0: // a new leader
			last.Term++
			last.Index++
		case 1: // a barrier
			last.Index++
		case 2:
			add(configuration(1 + random.IntN(4)))
		}
		add(entry{Data: c.Data, Extensions: c.Extensions})
	}
	return withEvents(entries, random)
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

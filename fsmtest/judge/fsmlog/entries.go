package fsmlog

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"math/rand/v2"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// entry is an Entry as a machine gets it.
type entry = protocol.Entry

// EntriesOf returns the entries of a log as raft could deliver them. Tests often give all entries one index, or none.
func EntriesOf(log Log) (entries []entry) {
	last := raft.Log{Term: 1}
	for i, e := range log.Entries {
		last = raft.Log{Index: max(last.Index+1, e.Index), Term: max(last.Term, e.Term), Data: e.Data,
			Extensions: e.Extensions, AppendedAt: e.AppendedAt.UTC()}
		if e.AppendedAt.IsZero() {
			last.AppendedAt = log.Clock.UTC().Add(time.Duration(i+1) * time.Millisecond)
		}
		if e.IsConfiguration {
			last.Type = raft.LogConfiguration
		}
		entries = append(entries, session.EntryOf(&last))
	}
	return entries
}

// Continued returns commands as the entries that follow before. It inserts changes of members, and leaves gaps for
// barriers and for the no-op entries of new leaders, which never reach a machine.
func Continued(before []entry, commands []Entry, clock time.Time, random *rand.Rand) (entries []entry) {
	last := entry{AppendedAt: clock}
	if len(before) > 0 {
		last = before[len(before)-1]
	}
	last.Term += 2
	add := func(e entry) {
		last.Index++
		last.AppendedAt = last.AppendedAt.Add(time.Duration(1+random.IntN(3000)) * time.Millisecond)
		entries = append(entries, InPlaceOf(last, e))
	}

	add(Configuration(1 + random.IntN(4)))
	for _, c := range commands {
		switch random.IntN(40) {
		case 0: // a new leader
			last.Term++
			last.Index++
		case 1: // a barrier
			last.Index++
		case 2:
			add(Configuration(1 + random.IntN(4)))
		}
		add(entry{Data: c.Data, Extensions: c.Extensions})
	}
	return withEvents(entries, random)
}

// withEvents adds leaders, gaps and pauses to half of the mixes, since some code runs only after one.
func withEvents(entries []entry, random *rand.Rand) []entry {
	every := []int{0, 0, 3, 10}[random.IntN(4)]
	var terms, gaps uint64
	var pauses time.Duration
	for i := range entries {
		if every > 0 && random.IntN(every) == 0 {
			switch random.IntN(4) {
			case 0: // barriers, or the entries of another Type
				gaps += 1 + random.Uint64N(3)
			case 1:
				pauses += []time.Duration{time.Minute, time.Hour, 25 * time.Hour}[random.IntN(3)]
			default: // an election may fail, and each leader's first entry reaches no machine
				terms += 1 + random.Uint64N(2)
				gaps++
			}
		}

		e := &entries[i]
		e.Term += terms
		e.Index += gaps
		e.AppendedAt = e.AppendedAt.Add(pauses)
	}
	return entries
}

// Configuration returns an entry for a cluster of n made-up members.
func Configuration(n int) entry {
	var c raft.Configuration
	for i := range n {
		id := fmt.Sprint("n", i+1)
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id + ":7000")})
	}
	return session.EntryOf(&raft.Log{Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)})
}

// InPlaceOf returns e with the index, the term and the time of another entry.
func InPlaceOf(other, e entry) entry {
	e.Index, e.Term, e.AppendedAt = other.Index, other.Term, other.AppendedAt
	return e
}

// AppendAgain appends e as the entry that follows the last one after a pause.
func AppendAgain(entries []entry, e entry, pause time.Duration) []entry {
	e = InPlaceOf(entries[len(entries)-1], e)
	e.Index++
	e.AppendedAt = e.AppendedAt.Add(pause)
	return append(entries, e)
}

// ShapeOf returns the beginning of a command, which stands for its kind where that is unknown.
func ShapeOf(data []byte) string {
	const prefix = 12
	return string(data[:min(prefix, len(data))])
}

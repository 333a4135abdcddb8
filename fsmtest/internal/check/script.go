package check

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Script is the input of a check: a log, and the places in it at which runs act. Each place is a number of entries.
type Script struct {
	Entries []protocol.Entry
	// Cut is the place of Snapshot.
	Cut int
	// Late, from Cut on, is the place of a delayed Persist or of a restart.
	Late int
	// Lag, up to Cut, is the place that an instance that lags has reached.
	Lag int
}

// Clamped returns s with its places in their ranges.
func (s Script) Clamped() Script {
	s.Cut = min(max(0, s.Cut), len(s.Entries))
	s.Late = min(max(s.Cut, s.Late), len(s.Entries))
	s.Lag = min(max(0, s.Lag), s.Cut)
	return s
}

// Commands counts the entries that are no configurations.
func (s Script) Commands() int { return session.Commands(s.Entries) }

// nextCommand returns the position of the first command from a place on, or the number of entries.
func (s Script) nextCommand(at int) int {
	for at < len(s.Entries) && s.Entries[at].IsConfiguration() {
		at++
	}
	return at
}

// UpTo returns the script of the first n entries.
func (s Script) UpTo(n int) Script {
	s.Entries = s.Entries[:n:n]
	return s.Clamped()
}

// Without removes the entries in [from, to), and moves the places with the others.
func (s Script) Without(from, to int) Script {
	moved := func(at int) int { return at - min(max(0, at-from), to-from) }
	return Script{Entries: slices.Concat(s.Entries[:from], s.Entries[to:]),
		Cut: moved(s.Cut), Late: moved(s.Late), Lag: moved(s.Lag)}
}

// WithGap returns s with later indexes, terms and times from its cut on.
func (s Script) WithGap(indexes, terms uint64, pause time.Duration) Script {
	s.Entries = slices.Clone(s.Entries)
	for i := s.Cut; i < len(s.Entries); i++ {
		e := &s.Entries[i]
		e.Index += indexes
		e.Term += terms
		e.AppendedAt = e.AppendedAt.Add(pause)
	}
	return s
}

// Apply returns an operation for each entry in [from, to).
func (s Script) Apply(from, to int) Ops { return s.deliver(from, to, session.Delivery{}) }

// prepare is like Apply, for entries whose replies are not compared.
func (s Script) prepare(from, to int) Ops {
	return s.deliver(from, to, session.Delivery{IsSilent: true})
}

func (s Script) deliver(from, to int, how session.Delivery) (ops Ops) {
	for at := from; at < to; at++ {
		ops = append(ops, session.Apply{Entries: s.Entries[at : at+1], At: at, Delivery: how})
	}
	return ops
}

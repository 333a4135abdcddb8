package session

import (
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// Timing is the real time of a request that the machine has answered.
type Timing struct {
	Op protocol.Op
	// Calls counts the calls that the request has begun: several for a series of entries, and none if it resumes Persist.
	Calls int
	// LastEntry is the last entry that was applied, if any, and Kinds has the kinds that the machine reports for it.
	LastEntry protocol.Entry
	Kinds     []int
	Took      time.Duration
}

// timedCall sends a request to the process, and tells Options.OnTiming how long the response has taken.
func (s *Session) timedCall(r protocol.Request, limit process.Limit) (*protocol.Response, error) {
	began := time.Now()
	out, err := s.host.process.Call(r, limit)
	if err != nil || s.OnTiming == nil {
		return out, err
	}

	t := Timing{Op: r.Op, Calls: 1 + len(out.Following), Kinds: out.Kinds, Took: time.Since(began)}
	switch last := len(out.Following) - 1; {
	case r.Op == protocol.Resume:
		t.Calls = 0
	case last >= 0:
		t.LastEntry = r.Following[last]
		t.Kinds = out.Following[last].Kinds
	case len(r.Entries) > 0:
		t.LastEntry = r.Entries[len(r.Entries)-1]
	}
	s.OnTiming(t)
	return out, nil
}

package clustertest

import (
	"cmp"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// position orders the entries of a journal.
type position struct {
	round fsm.RoundNumber
	// read is 0 for the round's messages, and the time that a query saw.
	read int64
}

func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.round, q.round), cmp.Compare(p.read, q.read))
}

// entry is a call that ran, an upgrade, or a note.
type entry struct {
	position
	time   int64     // as the program saw it; for a note, the clients' time
	seen   time.Time // on the clients' clock, when the journal got it
	sender string
	steps  int // the number of steps that had begun
	// slot, session and sequence identify a message in its round.
	slot     int
	session  fsm.SessionID
	sequence uint64
	// A call has a method, and an upgrade a version.
	program     *program
	method      string
	upgrade     *version
	arg, caller []byte
	result      fsm.Result
	// hidden keeps a stale query out of the list of calls, where a note stands for it.
	hidden bool
	// inTimeline is set if the timeline has the call from its caller.
	inTimeline bool
	note       string
	// isFault and isLog say what a note is about.
	isFault, isLog bool
	// calling names a program that calls programs or is called by one.
	calling string
}

// httpSender is the sender of a message that no Client has sent.
const httpSender = "a client"

// isLeaders reports whether e is the leader's periodic call of m. A call over HTTP without a session looks the same.
func (e *entry) isLeaders(m *method) bool {
	return m.period != 0 && e.session == 0 && e.sender == httpSender && !m.IsJSON(e.arg)
}

func (e *entry) size() int {
	return len(e.arg) + len(e.result.Reply) + len(e.result.Text) + len(e.note)
}

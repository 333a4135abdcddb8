package batchdelay

import "time"

const (
	// enough is the queue length at which a round is proposed without waiting: the round's fixed cost is then small per
	// message.
	enough = 256
	// longest bounds a wait. A wait also never exceeds the duration of the previous round.
	longest = 10 * time.Millisecond
	// restRounds is how many rounds are proposed without delay after a wait that did not pay off: fewer than half of
	// the clients just answered sent another message in time.
	restRounds = 4
)

// Pace decides the delay between consecutive rounds. Its zero value is ready to use. It is not safe for concurrent use.
type Pace struct {
	left, until time.Time
	// queued is the queue's length when the last round ended. expected is the length to wait for: queued, plus one new
	// message from each client that the round answered.
	queued, expected int
	rest             int
}

// Ended records the end of a round, before its clients are answered. answered is their number, and queued the number of
// messages waiting for the next round.
func (p *Pace) Ended(now time.Time, answered, queued int) {
	p.queued, p.expected, p.until = queued, min(queued+answered, enough), now.Add(min(now.Sub(p.left), longest))
}

// Wait returns how much longer the queued messages should wait for more. If it returns 0, the caller must propose
// them now: Wait then records now as the start of the next round.
func (p *Pace) Wait(now time.Time, queued int) time.Duration {
	switch {
	case p.rest > 0:
		p.rest--
	case queued >= p.expected:
	case now.Before(p.until):
		return p.until.Sub(now)
	case 2*queued < p.queued+p.expected:
		p.rest = restRounds
	}
	p.left, p.expected = now, 0
	return 0
}

package gather

import "time"

const (
	// enough messages share a round's cost so well that they wait for nobody.
	enough = 256
	// longest bounds a wait. It is also never longer than the round before took.
	longest = 10 * time.Millisecond
	// restRounds leave at once after a wait that did not bring half of the senders back.
	restRounds = 4
)

// Pace follows rounds that leave one after the other. Its zero value is ready. It is for one goroutine at a time.
type Pace struct {
	left, until time.Time
	// queued messages waited when the last round ended. expected are those, and one of each sender that it answered.
	queued, expected int
	rest             int
}

// Ended notes the end of a round, before its senders are answered.
func (p *Pace) Ended(now time.Time, answered, queued int) {
	p.queued, p.expected, p.until = queued, min(queued+answered, enough), now.Add(min(now.Sub(p.left), longest))
}

// Wait says how much longer so many messages should wait for others. If it is 0, they leave.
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

package fsm

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// requestClock is the part of the state that lets requests follow the leader's clock, even if that is behind
// State.Time. State.Time never goes back, so one round with a clock that is a year ahead stops it for a year. Before
// Rules5 the part is empty, and both of the following times equal State.Time.
//
//   - Agent time is the leader's clock in the newest round, and can go back. Expiries are checked against it, and
//     certificates carry it.
//   - Retention time decides when a request is forgotten (RequestStatus.Until). It advances with agent time, but never
//     goes back, so the table drains whatever the clocks have done.
//
// No request runs twice, and the argument uses no clock. A request's ID is a hash that covers its expiry, so a repeat
// has the same expiry. Each request that has run is in the table, or its expiry is in Forgotten:
//
//   - A request enters the table in the round in which it runs.
//   - Only expireRequests removes a request, and it adds the expiry to Forgotten in the same round.
//   - Forgotten only grows: ranges are added, extended and merged.
//   - Under Rules4 a request was removed only after State.Time had passed its expiry. So the move to Rules5 adds all
//     expiries before State.Time, if any request was removed.
//
// admitRequest runs a request only if it is in neither. Table and ranges are replicated and checkpointed together, so a
// new leader or a restored replica has the same. Wrong clocks can only cause refusals: a new request is refused if a
// forgotten one had about the same expiry. That takes a clock that goes back, and lasts until it has passed the range.
type requestClock struct {
	_ struct{} `cbor:",toarray"`

	// Behind is State.Time minus agent time. It is never negative.
	Behind int64
	// Offset is retention time minus State.Time. It is reset while the table is empty.
	Offset int64
	// Forgotten covers the expiries of all forgotten requests, with at most maxForgottenRanges ascending ranges.
	Forgotten []expiryRange
}

// expiryRange is a closed interval of expiries.
type expiryRange struct {
	_ struct{} `cbor:",toarray"`

	First, Last int64
}

const (
	// clockTolerance is how far the leader's clock must be behind State.Time for agent time to follow it. Going back
	// can revive a request that never ran and that a certificate has shown to be expired, so a shorter jump is waited
	// out. Agent time then follows the clock until that has caught up.
	clockTolerance = int64(5 * time.Minute)
	// maxRetentionStep is the most by which one round advances retention time. A clock that jumps ahead for a moment
	// thus leaves current requests and their results in the table.
	maxRetentionStep = int64(time.Minute)
	// Expiries that are at most rangeGap apart share a range.
	rangeGap           = int64(time.Minute)
	maxForgottenRanges = 64
)

func (s *State) agentTime() int64     { return s.Time - s.clock.Behind }
func (s *State) retentionTime() int64 { return s.Time + s.clock.Offset }

// AgentTimeAt returns the AgentTime of the next round, if that is proposed when the leader's clock shows clock.
func (i StateInfo) AgentTimeAt(clock int64) int64 {
	if i.Rules >= agentClockRules && clock > 0 && (i.AgentTime < i.Time || i.Time-clock > clockTolerance) {
		return clock
	}
	return max(i.Time+1, clock)
}

// advanceClock sets agent time and retention time for a new round. s has the round's time, and before is the state of
// the previous round.
func (s *State) advanceClock(before *State, clock int64) {
	if s.Rules < agentClockRules {
		return
	}
	now := StateInfo{Rules: before.Rules, Time: before.Time, AgentTime: before.agentTime()}.AgentTimeAt(clock)
	s.clock.Behind, s.clock.Offset = s.Time-now, 0
	if s.requests.count == 0 {
		return
	}
	step := max(s.agentTime()-before.agentTime(), 0)
	if s.requests.count < MaxRequests/2 { // a fuller table must make room at once after an idle time
		step = min(step, maxRetentionStep)
	}
	s.clock.Offset = before.retentionTime() + step - s.Time
}

// startClock records the expiries that older rule sets may have forgotten. Call it when s moves to Rules5.
func (s *State) startClock() {
	if s.requests.total > uint64(s.requests.count) {
		s.clock.Forgotten = []expiryRange{{Last: s.Time - 1}}
	}
}

// search returns the index of the first range that ends at or after expiry.
func (c *requestClock) search(expiry int64) int {
	i, _ := slices.BinarySearchFunc(c.Forgotten, expiry, func(r expiryRange, e int64) int {
		return cmp.Compare(r.Last, e)
	})
	return i
}

// forgottenIn returns the smallest range that contains the ranges which overlap the interval from first to last.
func (c *requestClock) forgottenIn(first, last int64) (span expiryRange, found bool) {
	for _, r := range c.Forgotten[c.search(first):] {
		if r.First > last {
			break
		}
		if span.Last = r.Last; !found {
			span.First, found = r.First, true
		}
	}
	return span, found
}

// forget adds expiries, which are positive, to c.Forgotten. now is the agent time.
func (c *requestClock) forget(expiries []int64, now int64) {
	if len(expiries) == 0 {
		return
	}
	c.Forgotten = slices.Clone(c.Forgotten)
	for _, e := range expiries {
		i := c.search(e - rangeGap)
		if i < len(c.Forgotten) && c.Forgotten[i].First-rangeGap <= e {
			r := &c.Forgotten[i]
			if r.First, r.Last = min(r.First, e), max(r.Last, e); i+1 < len(c.Forgotten) && c.gap(i) <= rangeGap {
				c.merge(i)
			}
			continue
		}
		c.Forgotten = slices.Insert(c.Forgotten, i, expiryRange{First: e, Last: e})
		if len(c.Forgotten) > maxForgottenRanges {
			c.merge(c.leastUsefulGap(now))
		}
	}
}

// gap returns the distance from range i to the next.
func (c *requestClock) gap(i int) int64 { return c.Forgotten[i+1].First - c.Forgotten[i].Last }

// merge joins range i and the next.
func (c *requestClock) merge(i int) {
	c.Forgotten[i].Last = c.Forgotten[i+1].Last
	c.Forgotten = slices.Delete(c.Forgotten, i+1, i+2)
}

// leastUsefulGap returns the gap that is shortest in proportion to its distance from now. Any choice is safe. This one
// keeps the gap that a clock has just jumped over, where the clock will be after its correction, even among the longer
// gaps of earlier idle times.
func (c *requestClock) leastUsefulGap(now int64) (least int) {
	distance := func(i int) uint64 {
		return uint64(max(c.Forgotten[i].Last-now, now-c.Forgotten[i+1].First, 0)) + uint64(MaxRequestLifetime)
	}
	for i := 1; i < len(c.Forgotten)-1; i++ {
		hi, lo := bits.Mul64(uint64(c.gap(i)), distance(least))
		leastHi, leastLo := bits.Mul64(uint64(c.gap(least)), distance(i))
		if hi < leastHi || hi == leastHi && lo < leastLo {
			least = i
		}
	}
	return least
}

func (c *requestClock) hash() pagetrie.Hash {
	if c.Behind == 0 && c.Offset == 0 && len(c.Forgotten) == 0 {
		return pagetrie.Hash{}
	}
	text := make([]byte, 0, 16*(1+len(c.Forgotten)))
	text = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(text, uint64(c.Behind)), uint64(c.Offset))
	for _, r := range c.Forgotten {
		text = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(text, uint64(r.First)), uint64(r.Last))
	}
	return hashParts("lockstep/request-clock/1", text)
}

func (c *requestClock) stored() any { return c }

func (c *requestClock) load(encoded []byte) error {
	if err := decMode.Unmarshal(encoded, c); err != nil {
		return err
	}
	if c.Behind < 0 || len(c.Forgotten) > maxForgottenRanges {
		return fmt.Errorf("agent time is %d ns behind, with %d ranges of expiries", c.Behind, len(c.Forgotten))
	}
	for i, r := range c.Forgotten {
		if r.First < 0 || r.Last < r.First || i > 0 && c.gap(i-1) <= 0 {
			return errors.New("the ranges of expiries are not ascending")
		}
	}
	return nil
}

func (c *requestClock) summary() string {
	return fmt.Sprintf("%v behind the time of rounds, %d ranges of forgotten expiries",
		time.Duration(c.Behind).Round(time.Second), len(c.Forgotten))
}

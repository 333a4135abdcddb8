package playback

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// A correct program may work only for some decades, and a test that is played again and again would take it beyond
// those. So the waits of tests total at most a year, or one and a half times the longest test if that is more.
//
// The length of the longest test is reserved. Once, all long tests are played from start to end at the same time, so
// that they share that one length. All other plays share the rest.
//
// The tests share one state. Wherever the clock stops, calls may remove the data that a longer test lets grow old. So in
// most runs it stops only for the longest test. A wait of the others may then last longer than it would alone, and
// their waits after the longest test's end come out of the rest.

const (
	// maxSkipped bounds the waits of a run together: the time of rounds overflows in the year 2262.
	maxSkipped = 100 * 365 * value.Day
	// leastTestWaits is the limit on the waits of tests, unless one of them is long.
	leastTestWaits = 365 * value.Day
	// A wait takes at most one part in waitShares of what is left, so that shorter ones can follow to the end.
	waitShares = 4
	// A test is long if it needs more than one part in longShares. Other tests could use up the rest before its turn.
	longShares = 64
	// In one run of allStopsEvery, the clock stops for the steps of every long test.
	allStopsEvery = 4
)

// waits is a Player's account of the time that it has skipped.
type waits struct {
	skipped time.Duration
	// repeatTimeLeft is the time that is left for the tracks of tests, other than the long ones.
	repeatTimeLeft   time.Duration
	startedLongTests bool
	// longest is the only long test's track that may move the clock, or nil if all may.
	longest *track
}

func newWaits(tests Script) waits {
	var longest time.Duration
	for _, test := range tests {
		longest = max(longest, test.length())
	}
	return waits{repeatTimeLeft: max(leastTestWaits-longest, longest/2)}
}

// length returns the time from the first step to the last.
func (s Sequence) length() time.Duration { return s[len(s)-1].At.Sub(s[0].At) }

// endWait moves the clock to the end of t's wait. It returns the delay until rounds have that time.
func (p *Player) endWait(t *track) (delay time.Duration) {
	wait := min(t.wait(p.now()), (maxSkipped-p.skipped)/waitShares)
	if p.clock == nil || wait <= 0 {
		return 0
	}

	isReserved := t.isLong && (p.longest == nil || p.longest == t)
	if t.steps.isLimited() && !isReserved {
		// A part of the wait would use up time, and yet end no deadline.
		if wait > p.repeatTimeLeft/waitShares {
			p.startLongTests()
			return 0
		}
		p.repeatTimeLeft -= wait
	}
	p.skipped += wait
	return p.clock.Skip(wait)
}

// startLongTests adds a track for each long test, unless it has done that before.
func (p *Player) startLongTests() {
	if p.startedLongTests {
		return
	}
	p.startedLongTests = true

	stopsForAll := p.random.IntN(allStopsEvery) == 0
	for _, test := range p.tests.limitedTests() {
		if test.length() > p.repeatTimeLeft/longShares {
			t := newTrack(test, p.now())
			t.isLong = true
			p.tracks = append(p.tracks, t)
			if !stopsForAll && (p.longest == nil || test.length() > p.longest.steps.length()) {
				p.longest = t
			}
		}
	}
}

// mustLetOthersGo reports whether t plays a long test, and must not end its wait before another long test has gone on.
// Otherwise their waits would add up.
func (p *Player) mustLetOthersGo(t *track, now time.Time) bool {
	if !t.isLong {
		return false
	}
	if p.longest != nil && p.longest != t {
		return len(p.longest.steps) > 0
	}

	return slices.ContainsFunc(p.tracks, func(other *track) bool {
		comesFirst := other.wait(now) <= 0 || (p.longest == nil && other.wait(now) < t.wait(now))
		return other.isLong && (other.busy || comesFirst)
	})
}

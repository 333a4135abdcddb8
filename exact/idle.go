//go:build linux && amd64

package exact

import (
	"slices"
	"time"
)

// idle is for when only the world outside can have the program go on. Then time passes as it does there.
type idle struct {
	outside bool      // the program talks to somebody outside
	moves   uint64    // how often threads had gone on when it began
	began   time.Time // the zero time: it has not
	from    uint64    // what the program's clock said then
	nap     time.Duration
}

const warnWaiting = "it waited for something outside, as another program, host, or its input"

const longestNap = 5 * time.Millisecond

// rest waits a little for the world outside, but no longer than first does.
func (sc *scheduler) rest(first *thread) {
	i := &sc.idle
	if i.began.IsZero() || i.moves != sc.moves {
		i.began, i.from, i.nap = time.Now(), sc.clock.now(), 10*time.Microsecond
	}
	nap := i.nap
	if first != nil { // no longer than it waits
		nap = min(nap, time.Duration(first.until-min(first.until, sc.clock.now())))
	}
	time.Sleep(nap)
	i.nap = min(2*i.nap, longestNap)
	sc.clock.reach(i.from + uint64(time.Since(i.began)))
	i.moves = sc.moves
	if first != nil && first.until <= sc.clock.now() {
		sc.expired(first)
		return
	}
	if i.nap == longestNap {
		sc.warnings.add(warnWaiting)
		sc.wakeForSignals()
	}
	for _, t := range sc.waiting {
		if t.polls {
			t.seen = sc.moves - 1 // it looks again
		}
	}
}

// wakeForSignals has a thread go on if signals wait for the program, and finds out whether it has been killed.
func (sc *scheduler) wakeForSignals() {
	root := sc.root.threads[0]
	if sc.light != nil {
		if n := sc.hears(0); n != nil {
			sc.stranger(n)
		}
	} else if !slices.Contains(sc.blockedInCall, root) { // settle looks after those, and needs their stops
		if _, _, err := stopped(oneThread, root.id, withoutWaiting); err != nil {
			sc.ended(root)
			return
		}
	}
	for _, t := range sc.waiting {
		if t.of.pending() != 0 && sc.rouse(t) {
			return
		}
	}
}

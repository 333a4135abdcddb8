package remix

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// A test has run on the recorder's clock or on its own, and a sequence begins at Request.Start. A time in the test may
// be a deadline, which must keep its distance, or a date of birth, or it may have to fall on a Monday. So the test is
// tried with several alignments, and keeps the one in which its calls end most like they did.

// alignment is one way to move a test to the search's clock.
type alignment struct {
	// wait precedes the test.
	wait time.Duration
	// shift is added to times for which isExact holds. Others come from the real clock, and keep their distance from it.
	shift time.Duration
}

const week = 7 * 24 * time.Hour

// alignments returns those for a test that began at the given time, the simplest first.
func (s *search) alignments(began int64) (list []alignment) {
	behind := time.Duration(s.Start).Truncate(time.Second) - time.Duration(began).Truncate(time.Second)
	if isExact(time.Duration(began)) {
		list = append(list, alignment{shift: behind})
	}

	sameWeekday := roundUp(behind, week)
	list = append(list, alignment{}, alignment{wait: sameWeekday - behind, shift: sameWeekday})
	if behind < 0 { // this also suits times in numbers and texts
		list = append(list, alignment{wait: -behind})
	}
	return list
}

// align returns a recorded test on the search's clock, and the steps of its replay. diverged counts the calls that
// have succeeded only in the test.
func (s *search) align(recorded []*step) (test, replayed []*step, diverged int) {
	hasPanic := slices.ContainsFunc(recorded, func(c *step) bool { return c.panicked })
	fewest := len(recorded) + 1
	for _, a := range s.alignments(recorded[0].at) {
		moved, different, refused := s.moved(recorded, a), len(recorded), 0
		s.run(func() {
			for _, old := range moved {
				switch c := s.replay(old); {
				case old.panicked:
					different--
				case c == nil || old.method == nil:
				case c.ok == old.ok:
					different--
				case old.ok:
					refused++
				}
			}
		})

		if different < fewest {
			fewest = different
			test, replayed, diverged = moved, s.trace, refused
			if s.isOver() || hasPanic { // the module must get all calls
				replayed = moved
			}
		}
		s.propose()
		if fewest == 0 || s.stopped {
			break
		}
	}
	return test, replayed, diverged
}

// moved returns a copy of a recorded test with the alignment a, and with waits between its calls.
func (s *search) moved(recorded []*step, a alignment) (test []*step) {
	now, wait := s.Start, a.wait
	times := map[int64]int64{} // equal times stay equal

	for i, old := range recorded {
		if i > 0 {
			wait = withoutJitter(time.Duration(old.at - recorded[i-1].at))
		}
		if wait > 0 {
			test = append(test, &step{wait: wait, at: now, verbatim: true})
			now += int64(wait)
		}

		move := func(p *place, v value) value {
			switch {
			case p.Kind != wire.Time || v.n == 0:
				return v
			case times[v.n] != 0:
			case isExact(time.Duration(v.n)):
				times[v.n] = v.n + int64(a.shift)
			default:
				times[v.n] = now + int64(withoutJitter(time.Duration(v.n-old.at)))
			}
			v.n = times[v.n]
			return v
		}

		c := *old
		c.at = now
		c.arg = c.method.args.edited(c.arg, move)
		c.reply = c.method.results.edited(c.reply, move)
		test = append(test, &c)
	}
	return test
}

// isExact reports whether a time or a duration was written down, and not measured. Tests of a boundary add or subtract
// a nanosecond.
func isExact(d time.Duration) bool { return (d - d.Round(time.Millisecond)).Abs() <= 1 }

// withoutJitter removes the time that the test itself has taken from a duration, so that recordings are alike.
func withoutJitter(d time.Duration) time.Duration {
	switch {
	case isExact(d):
		return d
	case d.Abs() > 10*time.Second:
		return d.Round(time.Second)
	}
	return d.Round(50 * time.Millisecond)
}

func roundUp(d, unit time.Duration) time.Duration {
	if truncated := d.Truncate(unit); truncated < d {
		return truncated + unit
	}
	return d.Truncate(unit)
}

// shifted returns a time that is at least d later than t, and as round as t is.
func shifted(t int64, d time.Duration) int64 {
	for _, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		if t%int64(unit) == 0 {
			return t + int64(roundUp(d, unit))
		}
	}
	return t + int64(d)
}

package remix

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
)

// This file moves a recorded test in time. The test has run on the recorder's clock or on a fake one, but a sequence
// begins at Request.Start. No single rule fits the times in its arguments: a deadline must keep its distance from the
// present, a date of birth must stay, and another time may have to fall on a Monday. So each test is replayed with
// several alignments, and keeps the one in which most calls succeed or fail as they did in the test.

// alignment is one way to move a test to the search's clock.
type alignment struct {
	// wait is the time that passes before the test's first call.
	wait time.Duration
	// shift is added to each time for which isExact holds. Any other time was read from the real clock, and keeps its
	// distance from the time of its call.
	shift time.Duration
}

const week = 7 * 24 * time.Hour

// alignments returns the alignments for a test that began at the given time, the simplest first.
func (s *search) alignments(began int64) (list []alignment) {
	// If the test has a fake clock, move its times together with that clock.
	behind := time.Duration(s.Start).Truncate(time.Second) - time.Duration(began).Truncate(time.Second)
	if isExact(time.Duration(began)) {
		list = append(list, alignment{shift: behind})
	}

	// Otherwise leave the times alone, or move them by whole weeks, which keeps the weekday and the time of day.
	sameWeekday := roundUp(behind, week)
	list = append(list, alignment{}, alignment{wait: sameWeekday - behind, shift: sameWeekday})

	// If the test's time is still to come, wait for it. That also suits times that are encoded in numbers or strings.
	if behind < 0 {
		list = append(list, alignment{wait: -behind})
	}
	return list
}

// align replays a recorded test with each alignment, and returns the test in the best one. replayed has the steps of
// that replay, with their replies. diverged counts the calls that have succeeded in the test, but not in the replay.
func (s *search) align(recorded []*step) (test, replayed []*step, diverged int) {
	hasPanic := slices.ContainsFunc(recorded, func(c *step) bool { return c.panicked })
	fewest := len(recorded) + 1
	for _, a := range s.alignments(recorded[0].at) {
		// different ends as the number of calls whose success differs from the test's, or that were not made.
		moved, different, refused := s.aligned(recorded, a), len(recorded), 0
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
			if s.isOver() || hasPanic { // the replay lacks calls, and the module must get all
				replayed = moved
			}
		}
		s.reportFailure()
		if fewest == 0 || s.stopped {
			break
		}
	}
	return test, replayed, diverged
}

// aligned returns a copy of a recorded test with the alignment a, and with waits between its calls.
func (s *search) aligned(recorded []*step, a alignment) (test []*step) {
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

// isExact reports whether a time or a duration was probably written in the test, and not measured: it is a whole number
// of milliseconds. It allows one nanosecond more or less, as in tests of a boundary.
func isExact(d time.Duration) bool { return (d - d.Round(time.Millisecond)).Abs() <= 1 }

// withoutJitter rounds a measured duration, which includes the time that the test itself has taken, so that two
// recordings give the same result.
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

// shifted returns a time that is at least d later than t, and as round as t: for example, a full hour stays a full
// hour. Times are in nanoseconds since 1970.
func shifted(t int64, d time.Duration) int64 {
	for _, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		if t%int64(unit) == 0 {
			return t + int64(roundUp(d, unit))
		}
	}
	return t + int64(d)
}

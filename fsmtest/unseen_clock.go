package fsmtest

import (
	"math"
	"slices"
	"time"
)

// Snapshots of equal machines may differ because Apply stored the time where the memory walk cannot see it, or
// harmlessly: in their order, or by a timestamp or a nonce. In virtual time the clock can be isolated. Without it,
// only a difference that has none of the harmless causes fails the test. Any other is reported as not judged.
const (
	clockGroup = 3 // machines that apply the commands at each of two times
	// unseenRounds is how many times in a row a difference must show. Compressed snapshots whose order is random
	// pass a round with a probability of at most 1/8.
	unseenRounds = 8
	// longGap changes the date. oddGap is added to each gap, so that the digits of a fine clock change too.
	longGap = 25 * time.Hour
	oddGap  = 123456789 * time.Nanosecond
)

// findUnseenClock checks whether the time at which the commands of s are applied changes the state that snapshots
// carry. It must run in virtual time. It returns nil if it does not, or if that cannot be judged.
func (rn *runner) findUnseenClock(s script, gap time.Duration) *finding {
	if rn.sample(s); !rn.mayMissState() {
		return nil
	}
	w := clockCheck
	w.headline, w.sides = "the machine depends on the time at which commands are applied", [2]string{"earlier", "later"}
	w.memoryOnlyIsNote = false // try repeats its runs itself
	judged := true
	w.try = func(s script) *finding {
		var early, late []*outcome
		for range unseenRounds {
			early, late = rn.applyAtTwoTimes(s, gap+oddGap)
			var differ bool
			if differ, judged = groupsDiffer(early, late); !differ {
				return nil
			}
		}
		return unseenFinding(&w, s, early[0], late[0])
	}
	rn.addTally(tally{Unjudged: 1}) // in case the process runs out of time
	f := w.try(s)
	if judged {
		rn.addTally(tally{Unjudged: -1})
	}
	return f
}

// applyAtTwoTimes creates two groups of machines at one instant. One group applies s at once, and the other after gap.
// After another gap, which lets background work finish, all take a snapshot at one instant. The outcomes are those of
// restoring these snapshots, so that they hold only what Restore treats as state.
func (rn *runner) applyAtTwoTimes(s script, gap time.Duration) (early, late []*outcome) {
	time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))) // round digits differ most from oddGap's
	var machines []*replica
	for range 2 * clockGroup {
		h := newHost(rn.t)
		defer h.close()
		machines = append(machines, rn.replica(h, variant{}, len(s.entries)))
	}
	for _, group := range [][]*replica{machines[:clockGroup], machines[clockGroup:]} {
		for _, r := range group {
			r.feed(s.entries, 0, len(s.entries))
		}
		time.Sleep(gap)
	}
	var saved [][]byte
	for _, r := range machines {
		saved = append(saved, r.save())
	}
	// Restore and Close may take virtual time. Alternating between the groups makes that part of each group's spread.
	for i := range clockGroup {
		early, late = append(early, rn.resave(saved[i])), append(late, rn.resave(saved[clockGroup+i]))
	}
	if slices.ContainsFunc(machines, func(r *replica) bool { return r.outcome.failure != nil }) {
		return nil, nil
	}
	return early, late
}

// resave restores a snapshot into a new machine, and returns that machine's memory and its own snapshot.
func (rn *runner) resave(saved []byte) *outcome {
	h := newHost(rn.t)
	defer h.close()
	r := rn.replica(h, variant{}, 0)
	r.restore(saved)
	r.outcome.end, r.outcome.finalSnapshot = r.captureState(), r.save()
	return r.outcome
}

// groupsDiffer reports whether the snapshots of two groups are clearly further apart than those within a group, for a
// reason that does not show in memory. judged is false if there are differences that it cannot attribute.
func groupsDiffer(a, b []*outcome) (differ, judged bool) {
	all := slices.Concat(a, b)
	if len(all) == 0 || slices.ContainsFunc(all, func(o *outcome) bool { return o.failure != nil }) {
		return false, false
	}
	within, between := 0, math.MaxInt
	for i, x := range all {
		h := histogramOf(x.finalSnapshot)
		for j, y := range all[:i] {
			other := histogramOf(y.finalSnapshot)
			if d := h.distance(&other)[0]; (i < len(a)) == (j < len(a)) {
				within = max(within, d)
			} else {
				between = min(between, d)
			}
		}
	}
	// Memory that the other checks have let pass, such as an ignored field, may be what the snapshots differ in.
	always := noise{}
	always.add("", a[0].end, a[1].end)
	differ = between > 2*within && always.explains(a[0].end, b[0].end)
	return differ, differ || within+between == 0
}

// findUnseenVariation replaces findUnseenClock where virtual time does not pass. It returns a finding if machines that
// applied s always write snapshots with different contents, empty machines do not, and Restore keeps those contents.
func (rn *runner) findUnseenVariation(s script) *finding {
	if rn.refusesEmptySnapshot {
		return nil // without snapshots of empty machines, a nonce for each machine cannot be ruled out
	}
	emptyA, emptyB := rn.runScript(script{}, variant{}), rn.runScript(script{}, variant{settle: idleTime})
	always := noise{}
	always.add("", emptyA.end, emptyB.end)
	var a, b *outcome
	for range unseenRounds {
		empty := rn.runScript(script{}, variant{})
		a, b = rn.runScript(s, variant{settle: delayed.settle}), rn.runScript(s, variant{})
		fromA, fromB := rn.resave(a.finalSnapshot), rn.resave(b.finalSnapshot)
		if !sameContents(emptyA, empty) || sameContents(a, b) || !sameContents(a, fromA) || !sameContents(b, fromB) ||
			len(a.finalSnapshot)%databasePage == 0 || !always.explains(fromA.end, fromB.end) {
			return nil
		}
	}
	return unseenFinding(repeatCheck, s, a, b)
}

// checkVariation runs after all other checks of command lists have passed. It fails the test, or notes that it could
// not judge, if snapshots of equal machines differed while some state was not compared. v is the verdict of the test
// with pauses.
func (rn *runner) checkVariation(v verdict) {
	rn.t.Helper()
	varied := rn.coverage.varied
	if rn.failed || !rn.mayMissState() || varied == nil && v.Unjudged == 0 {
		return
	}
	if varied != nil && v.Paused == 0 {
		if f := rn.findUnseenVariation(*varied); f != nil {
			rn.reproCommand = rn.commandFor(rn.coverage.variedSeed)
			rn.emit(f)
			return
		}
	}
	if len(rn.survey.Skipped)+len(rn.survey.Local)+len(rn.coverage.unread) > 0 || rn.usesFiles || !rn.coverage.memoryChange {
		rn.logOrFail("could not judge whether Apply is deterministic: snapshots of equal machines differ, and the machine "+
			"may have state that the test cannot see in memory.\nThe cause may be harmless (an order, a timestamp or "+
			"a nonce in the snapshot) or a defect (a clock, a random number or the order of a map in Apply). "+
			"To have it judged, let Options.State return the state.", true)
	}
}

package fsmcheck

import (
	"bytes"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A panic in Apply stops every replica, and again at each start. But many machines panic on purpose at an entry that
// their server never proposes. So it is a violation only if no check before proposing can prevent it.

// These limit the runs that look for an earlier success of the entries that panic at one place: at first, and for each
// further log.
const firstEarlierTries, earlierTriesPerLog = 48, 6

// tryRetries applies the commands that have succeeded in a log again at its end, the last one first. So each meets a
// state that later ones have made, as when it has waited in a queue. Only a runtime error counts.
func (rn *runner) tryRetries(s script, base *result) {
	const most = 32
	if rn.isDone() || rn.skipsRetries {
		return
	}

	entries := slices.Clone(s.entries)
	for _, e := range slices.Backward(s.entries[max(0, len(s.entries)-most):]) {
		if a, isApplied := base.applied[e.index]; isApplied && !a.failed && !e.membership {
			last := entries[len(entries)-1]
			e.index, e.term, e.appended = last.index+1, last.term, last.appended.Add(time.Millisecond)
			entries = append(entries, e)
		}
	}
	retried := placed(entries, Places{Snapshot: len(entries)})

	rn.acceptsEntries = false
	if run := rn.play(retried, side{}); run.failure != nil && run.failure.isRuntimeError && run.failure.entry >= 0 {
		rn.examine(plainTrial, retried, run)
	}
	rn.acceptsEntries = true
	rn.skipsRetries = rn.forgetLoss() // a hang is costly
}

// classifyPanic sets the class of a panic at an entry of a first run.
func (rn *runner) classifyPanic(f *finding) {
	switch {
	case f.script.entries[f.failure.entry].membership:
		if !rn.panicsWithoutMembers(f) {
			f.class = warning
		}
	case rn.ledger.options.FailOnPanics:
	case !f.failure.isRuntimeError:
		f.class = warning
	default:
		if f.succeedsAfter, f.isOvertaken = rn.earlierSuccess(f); !f.isOvertaken {
			f.class = warning
		}
	}
}

// panicsWithoutMembers reports whether a panic at a change of members does not depend on their names, which are made
// up. Every cluster's log has such an entry.
func (rn *runner) panicsWithoutMembers(f *finding) bool {
	at := f.failure.entry
	s := placed(slices.Clone(f.script.entries[:at+1]), Places{})
	s.entries[at].data = raft.EncodeConfiguration(raft.Configuration{})

	again := rn.play(s, side{}).failure
	if rn.forgetLoss() || again == nil || again.entry != at || again.stack != f.failure.stack {
		return false
	}

	// ApplyBatch may quote the bytes that it has taken for a command. One line may also both find and parse a member.
	return rn.facts.IsBatching || again.text == f.failure.text
}

// earlierSuccess returns a number of entries after which the one that has panicked would have succeeded. A server that
// checks the state before it proposes would have let it pass there, and the entries in between can overtake it.
func (rn *runner) earlierSuccess(f *finding) (after int, ok bool) {
	at := f.failure.entry
	entries, failed := f.script.entries[:at], f.script.entries[at]
	for i, e := range entries {
		if a, isApplied := f.base.applied[e.index]; isApplied && !a.failed && bytes.Equal(e.data, failed.data) {
			return i, true
		}
	}

	// A warning stays one while it is shrunk.
	if rn.repeated != nil && rn.repeated.class != violation {
		return 0, false
	}

	for _, n := range earlierPlaces(at) {
		if rn.repeated == nil && !rn.ledger.mayTryEarlier(f.area) {
			break
		}

		// It takes the index, the term and the time of the entry in whose place it stands.
		early := entries[n]
		early.data, early.extensions, early.membership = failed.data, failed.extensions, false
		run := rn.play(placed(append(entries[:n:n], early), Places{}), side{})
		if a, isApplied := run.applied[early.index]; !rn.forgetLoss() && isApplied && !a.failed {
			return n, true
		}
	}
	return 0, false
}

// earlierPlaces returns numbers below n: all that are near either end, and ever fewer of the others.
func earlierPlaces(n int) (places []int) {
	for distance := 0; distance < n; distance += 1 + distance/4 {
		places = appendNew(places, n-1-distance, distance)
	}
	return places
}

// mayTryEarlier counts a run of earlierSuccess, and reports whether it is within the limit. Each panic costs a process,
// and most logs of a correct machine may have one.
func (l *ledger) mayTryEarlier(area string) (may bool) {
	l.update(func() {
		l.earlierTries[area]++
		may = !l.searches || l.earlierTries[area] <= firstEarlierTries+earlierTriesPerLog*l.stats.Judged
	})
	return may
}

package check

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

const (
	// minStreak is the minimum number of consecutive failures at the end of a run for which a method gets a warning.
	minStreak = 5
	// maxCoincidence is the significance level for that warning. A method that also failed earlier gets it only if the
	// probability that random failures would produce its final streak is at most this.
	maxCoincidence = 1e-4
	// maxStreakRounds limits the length of streak.recent. Failures in further rounds are added to its last element.
	maxStreakRounds = 4096
	// minBusyNotes is the number of history.BusyNote events that must name a method before it gets a warning for being
	// slow. A busy replica sends four a second.
	minBusyNotes = 4
	// maxWarnings bounds the warnings in a verdict's sentence.
	maxWarnings = 5
)

// streak tracks the outcomes of one method's calls, to detect a method that replied at first and from some round on
// only fails.
type streak struct {
	replies, failures uint64
	lastReply         uint64 // the newest round in which the method replied
	// recent counts the failures in each round from lastReply on, sorted by round. last describes the failure that was
	// added last.
	recent []roundFailures
	last   CallCount
}

type roundFailures struct{ round, n uint64 }

// add records the outcome of a call that was answered from the given round. Rounds may arrive out of order, because a
// resent message gets its original answer again.
func (s *streak) add(c CallCount, round uint64) {
	i, found := slices.BinarySearchFunc(s.recent, round, func(f roundFailures, round uint64) int {
		return cmp.Compare(f.round, round)
	})
	switch {
	case c.Ended == "replied":
		s.replies++
		s.lastReply = max(s.lastReply, round)
		s.recent = s.recent[i:]
	case c.failed():
		s.failures++
		if round < s.lastReply {
			return
		}
		if i >= maxStreakRounds {
			i = maxStreakRounds - 1
		} else if !found {
			s.recent = slices.Insert(s.recent, i, roundFailures{round: round})
		}
		s.recent[i].n++
		s.last = c
	}
}

// final describes the failures since the method last replied: from is the round of the first, and length is their
// number. earlier is the number of failures before the round of that reply. Failures in that round itself count for
// neither, since their order relative to the reply is unknown.
func (s *streak) final() (from, length, earlier uint64) {
	earlier = s.failures
	for _, f := range s.recent {
		if earlier -= f.n; f.round > s.lastReply {
			from, length = cmp.Or(from, f.round), length+f.n
		}
	}
	return from, length, earlier
}

// failed reports whether the outcome is a failure of the canister itself: a trap, a reject, no reply, or an exceeded
// limit. A call that was refused because the workload had stopped or deleted the canister is not.
func (c CallCount) failed() bool {
	if c.Ended == "refused" {
		_, limited := wording.FindLimitHint(c.Reason, false)
		return limited
	}
	return slices.Contains([]string{"trapped", "out-of-fuel", "rejected", "no-reply"}, c.Ended)
}

// failsOnPurpose reports whether the calls went to the built-in canister "faulty".
func (c CallCount) failsOnPurpose() bool { return strings.HasPrefix(c.Method, "faulty.") }

// significant reports whether the method used to reply, and now ends with a streak of at least minStreak failures. If
// it also failed earlier, the streak must be too long to be a coincidence.
func (s *streak) significant() bool {
	_, length, earlier := s.final()
	if s.replies == 0 || length < minStreak {
		return false
	}
	p := 1.0 // that the same answers in a random order end with such a streak
	for i := uint64(0); i < length && p > maxCoincidence; i++ {
		p *= float64(earlier+length-i) / float64(earlier+length+s.replies-i)
	}
	return earlier == 0 || p <= maxCoincidence
}

// warnings returns the warnings about the canisters' behavior: methods that stopped replying, hit a limit, were slow or
// never succeeded. They are independent of whether the replicas agree.
func (s *Suite) warnings(calls []CallCount) (all []wording.Text) {
	if h := &s.cfg.Header; s.counts.changedLimits && len(h.Canisters) == 0 && h.Command == "" {
		return nil // a built-in workload that lowers limits makes its calls fail on purpose
	}
	for _, st := range s.counts.streaks {
		if st.significant() {
			from, length, _ := st.final()
			all = append(all, wording.Format("%s replied %s, then only failed from round %d on: %s, the last one %s",
				st.last.subject(), plural.Of(st.replies, "time"), from, plural.Of(length, "call"),
				wording.Answer(history.AnswerText(st.last.Ended, st.last.ShortReason()))))
		}
	}
	slices.SortFunc(all, func(a, b wording.Text) int { return cmp.Compare(a.String(), b.String()) })
	for _, note := range s.counts.noted {
		all = append(all, wording.Ended(note))
	}
	all = append(all, s.watches.warnings()...)
	for _, p := range s.cfg.Header.Parameters {
		if p.Name == "methods left out" { // see workload.HeaderParameters
			all = append(all, wording.Format("no message can call %s, so that code was not tested", p.Value))
		}
		if p.Name == "methods for Go values" {
			all = append(all,
				wording.Format("no call of %s was generated: JSON cannot make the Go types that it expects", p.Value))
		}
	}
	for _, c := range calls {
		hint, found := wording.FindLimitHint(c.Reason, isLifecycle(c.Method))
		if !found || c.failsOnPurpose() || c.Errors > 0 {
			continue
		}
		if hint.Limit == "Sessions" && s.restores.last.Kind != 0 { // a restore ends the sessions after its backup
			continue
		}
		command := "cluster limits"
		if hint.PerCanister {
			command = "--limits"
		}
		all = append(all, wording.Format("%s of %s ended %s. %s",
			plural.Of(c.Calls, "call"), c.subject(), c.Ended, hint.Advice(command)))
	}
	for _, method := range slices.Sorted(maps.Keys(s.pace.slow)) {
		if s.pace.slow[method] >= minBusyNotes {
			all = append(all, wording.Format("replicas were kept busy by %s", wording.Titled(method)))
		}
	}
	// Built-in workloads have methods that fail on purpose. If nothing succeeded, the judgement says so.
	if len(s.cfg.Header.Canisters) > 0 && NothingDone(calls) == "" && len(s.onlyErrors(calls)) == 0 {
		explained := func(c CallCount) bool {
			return len(s.counts.noted) > 0 && strings.HasSuffix(c.Method, ":upgrade")
		}
		all = append(all, neverSucceeded(slices.DeleteFunc(slices.Clone(calls), explained))...)
	}
	for _, warning := range neverSucceeded(s.commandCounts.counts.List()) {
		all = append(all, wording.Format("the command's %s", warning))
	}
	return all
}

// NeverSucceeded returns a warning for each method whose answered calls all failed, were refused or replied with
// an error. calls must be sorted as by CallCounts.List.
func NeverSucceeded(calls []CallCount) (warnings []string) {
	return wording.Strings(neverSucceeded(calls))
}

func neverSucceeded(calls []CallCount) (warnings []wording.Text) {
	failures := map[string]uint64{} // by title
	for _, c := range calls {
		if c.failed() || c.Ended == "refused" || c.Errors > 0 {
			failures[c.Title()] += c.Calls
		}
	}
	for _, c := range calls {
		if c.succeeded() || c.failsOnPurpose() {
			delete(failures, c.Title())
		}
	}
	for _, c := range calls {
		if n := failures[c.Title()]; n > 0 && !c.unanswered() {
			delete(failures, c.Title())
			ended := c.Ended
			if c.Errors > 0 {
				ended = "returned an error"
			}
			warnings = append(warnings, wording.Format("%s never succeeded: %s, most often %s", c.subject(),
				plural.Of(n, "call"), wording.Answer(history.AnswerText(ended, c.ShortReason()))))
		}
	}
	return warnings
}

// WarningText returns the warnings as the end of a verdict's sentence, with a leading space, or "" if there are none.
func (v *Verdict) WarningText() string { return v.warningText().String() }

func (v *Verdict) warningText() (text wording.Text) {
	for _, w := range v.Warnings[:min(len(v.Warnings), maxWarnings)] {
		text = append(text, wording.Format(" WARNING: %s.", wording.Of(v, w).Edited(strings.TrimSuffix(w, ".")))...)
	}
	if more := len(v.Warnings) - maxWarnings; more > 0 {
		text = append(text, wording.Format(" --json has %d more.", more)...)
	}
	return text
}

// Shortfalls returns the results of NothingDone, OnlyErrors and NeverSucceeded with their parts. It is for Lockstep's
// own packages.
func Shortfalls(calls []CallCount) (noneDone, allErrors wording.Text, never []wording.Text) {
	return nothingDone(calls), onlyErrors(calls), neverSucceeded(calls)
}

package fsmcheck

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// This file turns a race that Go's race detector has found into a violation or a warning: it names the race, shrinks
// its log, and words the report. The first access of a race is the reader, which is Persist or a getter. The second is
// usually Apply or Restore.

// raceShrinkTime limits the shrinking of the first race. The nth report gets 1/n of it.
const raceShrinkTime = 10 * time.Second

func (c race) inTestFile() bool { return c[0].inTestFile || c[1].inTestFile }

// raftOverlaps reports whether raft itself makes the two calls concurrently, whatever the server does.
func (c race) raftOverlaps() bool { return c[0].method == "Persist" && c[1].isWriter() }

func (c race) severity(failOn bool) policy.Severity {
	return policy.Classify(policy.Observation{Subject: policy.Race, Facts: policy.Facts{policy.FailOnRaces: failOn,
		policy.AccessInTestFile: c.inTestFile(), policy.RaftOverlaps: c.raftOverlaps()}})
}

// acceptName returns the name by which a //lockstep:accept directive accepts c. Races that only warn have names of
// their own, so that a directive for a warning hides no violation.
func (c race) acceptName() accept.Finding {
	switch reader := c[0].method; {
	case c.inTestFile():
		return accept.In(accept.Race, reader+" in a test file")
	case c[0].isGetter:
		return accept.In(accept.Race, reader)
	default:
		return accept.In(accept.Race, reader+" with "+c[1].method)
	}
}

// headline is the same for all races of a pair of methods.
func (c race) headline() string {
	text := c[0].method + " races with " + c[1].method
	if c[0].method == c[1].method {
		text = c[0].method + " races with itself"
	}
	if c.inTestFile() {
		text += ", in a test file"
	}
	return text
}

// pairingText describes the calls that a pairing makes concurrently.
func pairingText(p protocol.Pairing) string {
	reader, writer := "getters", "Apply"
	if p.Persists {
		reader = "Persist"
	}
	if p.Restores {
		writer = "Restore"
	}
	return reader + " concurrently with " + writer
}

// reportAll reports the races of one pairing. If a stack does not show which getter has raced, each getter runs again
// by itself.
func (r *racer) reportAll(s script, p protocol.Pairing, races []race) {
	var unnamed []race
	before := len(r.getters)
	for _, found := range races {
		if found[0].method == someGetter || found[1].method == someGetter {
			unnamed = append(unnamed, found)
		} else {
			r.report(s, p, found)
		}
	}
	if unnamed == nil || len(r.getters) < before { // the remaining getters run again anyway
		return
	}

	for _, g := range r.getters {
		alone := protocol.Pairing{Getters: []protocol.Getter{g}, Restores: p.Restores}
		for _, found := range r.runPasses(s, alone, r.passes).races {
			r.report(s, alone, found)
			unnamed = slices.DeleteFunc(unnamed, func(c race) bool { return c.inTestFile() == found.inTestFile() })
		}
	}
	for _, found := range unnamed {
		r.report(s, p, found)
	}
}

// report shrinks a race and adds it to the ledger, unless a race of the same two methods has been reported. Unlike
// other findings, a race need not recur: the detector's report is proof.
func (r *racer) report(s script, p protocol.Pairing, found race) {
	l, key := r.ledger, found.headline()
	if !found.inTestFile() {
		r.leaveOut(found[0].method)
	}
	if r.reported[key] || l.isDecided() || l.options.Accepted.Accepts(found.acceptName()) {
		return
	}
	r.reported[key] = true

	k := shrinker{best: s, deadline: time.Now().Add(raceShrinkTime / time.Duration(len(r.reported)))}
	k.fails = func(shorter script) (script, bool) {
		races := r.runPasses(shorter, p, searchPasses).races
		i := slices.IndexFunc(races, func(c race) bool { return c.headline() == key })

		// A replay does not race a log that fails without concurrency, so such a log cannot be saved.
		if i < 0 || r.runPasses(shorter, protocol.Pairing{IsSerial: true}, 1).failure != nil {
			return shorter, false
		}
		found = races[i]
		return shorter, true
	}
	k.removeRanges(0)

	v := r.describe(k.best, p, found)
	v.ShrunkFrom = s.Commands()
	if found.severity(l.options.FailOnRaces) == policy.Violation {
		l.addViolation(v)
	} else {
		v.Advice = append(v.Advice, "--fail-on races makes this a violation.")
		l.warnings = append(l.warnings, v)
	}
}

// describe returns the report of the race c, which the pairing p has shown in the script s.
func (r *racer) describe(s script, p protocol.Pairing, c race) *Violation {
	story := session.Story{Log: s.Entries,
		Command: func(at int) string { return narrator{r.runner}.commandText(s.Entries[at], nil) }}
	story.Print(s.Apply(0, len(s.Entries))...)
	story.Add("at each step: %s", pairingText(p))

	v := &Violation{Problem: fsmlog.Races, Key: c.headline(), Headline: c.headline(),
		Findings: []accept.Finding{c.acceptName()}, Steps: story.Steps, Log: fsmlog.FromScript(s, r.job.clock),
		Generated:   generatedNumbers(s, r.inputs.IsGeneratedAt),
		NeedsFailOn: c.severity(r.options.FailOnRaces) != c.severity(false)}
	v.Log.Name = r.job.name

	const shownFrames = 8
	for _, a := range c {
		if a.frames != nil {
			v.Advice = append(v.Advice, fmt.Sprintf("In %s, a %s:", a.method, a.verb))
		}
		for _, frame := range a.frames[:min(len(a.frames), shownFrames)] {
			v.Advice = append(v.Advice, "  "+frame)
		}
	}

	advice := "Guard both accesses with one lock."
	switch {
	case c.inTestFile():
		advice = "If a stand-in lacks the lock that the server's code has, give it one."
	case c.raftOverlaps():
		advice = "Raft calls Persist and Release concurrently with Apply and Restore. Copy the data in Snapshot."
	case c[0].isGetter:
		advice = "Unless the getter's callers rule that out, guard both accesses with one lock. A write needs Lock."
	}
	v.Advice = append(v.Advice, advice)
	return v
}

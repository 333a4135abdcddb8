package twin

import (
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/native/gotest"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file converts a difference into a scenario, from which package gotest generates a Go test that shows the
// difference without Lockstep. An obstacle is the reason why no such test is possible.

// firstTestYear is the year in which the clock of testing/synctest begins.
const firstTestYear = 2000

// scenario returns the calls of d for a native test, or the reason why a test cannot show d. culprit is the result of
// blame.
func (c *Checker) scenario(d *difference, culprit hooks.Read) (s gotest.Scenario, obstacle string, err error) {
	r := d.run.prefix(d.at + 1)
	s = gotest.Scenario{Start: timeOf(c.original.start), Arg: c.app.Arg, Property: d.property,
		Comparison: &gotest.Comparison{}}
	if c.isFSM {
		return s, "the program is a raft.FSM", nil
	}
	kept := c.addCalls(&s, r)

	// The instances of a test share the package's variables.
	changed, err := c.compareVariables(r.initial, r.before(len(r.calls)), gostate.TwinOptions{})
	switch {
	case len(changed) > 0:
		return s, "the calls change the package variable " + changed[0].Field + ", which a test cannot reset", err
	case d.key.Problem == sequence.ProblemSnapshots:
		return s, addRestore(s.Comparison, d, kept), err
	case hasFrame(culprit, "runtime/proc.go"):
		return s, "a test cannot repeat the initialization of a package", err
	}
	return s, addVariation(&s, d, kept), err
}

func timeOf(nanoseconds int64) time.Time { return time.Unix(0, nanoseconds).UTC() }

// addCalls adds the calls of r that a test must make to s, and returns their indexes in r.
func (c *Checker) addCalls(s *gotest.Scenario, r *run) (kept []int) {
	steps := r.traceUntil(len(r.calls)).Steps()
	numbers := map[int]int{}
	for i, k := range r.calls {
		if k.export == metadata.SnapshotExport {
			continue
		}
		numbers[k.trace.Label] = len(numbers) + 1

		// A replica discards the effects of a query and of a panic, and a test would not. So such a call is made only
		// if it is the last, or if a later call uses its reply.
		tookEffect := !k.query && k.result.Status == fsm.StatusReplied
		if !tookEffect && i < len(r.calls)-1 && !sequence.IsReferred(steps, k.trace.Label) {
			continue
		}

		call := gotest.ScenarioCall{Step: len(numbers), Time: timeOf(k.time), Method: k.export, Arg: k.arg,
			Times: k.times, Reply: k.result.Reply}
		if decoded := c.app.Last.Commands[k.export].Text(k.arg); decoded != "" {
			call.Comment = c.goName(k.export) + decoded
		}
		for _, ref := range k.trace.References {
			call.References = append(call.References, gotest.ScenarioReference{Value: ref.Value.Text,
				IsInteger: ref.Value.IsInteger, Step: numbers[ref.Of], Path: ref.Path})
		}
		s.Calls, kept = append(s.Calls, call), append(kept, i)
	}
	return kept
}

// addRestore describes the trial of d in to. kept is the result of addCalls, by which positions in the run become
// positions in the test.
func addRestore(to *gotest.Comparison, d *difference, kept []int) (obstacle string) {
	to.Restore, to.ShortReads = true, d.trial.shortReads
	to.Save, _ = slices.BinarySearch(kept, d.trial.save)
	to.Lag, _ = slices.BinarySearch(kept, d.trial.lag)
	to.SavedAt = timeOf(d.run.calls[d.trial.save].time)
	to.RestoredAt = timeOf(d.trial.restoreTime(&d.run.calls[d.trial.save]))

	switch last := &d.run.calls[d.at]; {
	case d.trial.zone != 0:
		return "the two instances have different time zones, and a test has only one"
	case d.failure != "":
	case last.reads[hooks.Random] > 0:
		return "the last call draws random numbers, which a test cannot hold equal"
	case d.listsInMapOrder:
		return "the last call lists in map order, which a test cannot hold equal"
	}
	return ""
}

// addVariation describes the twin of d in s. kept is the result of addCalls.
func addVariation(s *gotest.Scenario, d *difference, kept []int) (obstacle string) {
	to, v := s.Comparison, &d.variation
	if d.reply == nil {
		to.Field = d.fields[0].Field
	}

	switch {
	case d.reply == nil && d.layoutToo:
		return "the layout of a container differs too, which reflect.DeepEqual cannot ignore"
	case v.source == hooks.Zone:
		to.Zone = hooks.ZoneOffset(v.variant)
	case v.source == hooks.Clock && v.variant > 0:
		return "the virtual clock of a test does not advance within a call"
	case v.source == hooks.Clock || v.source == hooks.Timer:
		// A test's clock cannot go back, so it is skewed from the start.
		to.Times = []time.Time{s.Start.Add(v.skew)}
		for _, i := range kept {
			settings, t := v.at(d.run, 0, i)
			t = max(t, s.Start.UnixNano()) + settings.Drift
			to.Times = append(to.Times, timeOf(t).Add(v.skew))
		}
		if to.Times[0].Year() < firstTestYear {
			return "the other replica's clock is before the year 2000, and that of testing/synctest cannot go back"
		}
	}
	return ""
}

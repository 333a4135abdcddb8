package twin

import (
	"context"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
)

// A check ends at its first violation, so the user of a raft.FSM would learn of differing fields one search at a time.
// A survey repeats the checks on the failing sequence, each time without the fields found so far, to list them all.

// surveyWork limits a survey, as package runner counts work.
const surveyWork = 2_000_000_000

// survey returns the fields of a raft.FSM that differ in the sequence of the violation f, in any check that is enabled.
// It also records the latent differences there.
func (c *Checker) survey(ctx context.Context, f *runner.Counterexample) (fields []string, err error) {
	defer c.original.mark()()
	r, err := c.record(c.ownSteps(f.Trace.Steps()))
	if err != nil {
		return nil, err
	}

	ended, limit := c.Ended, c.Work()+surveyWork
	c.Ended = func() bool { return ctx.Err() != nil || c.Work() > limit }
	defer func() { c.Ended, c.surveyed = ended, nil }()

	for _, problem := range []sequence.Problem{sequence.ProblemNondeterminism, sequence.ProblemSnapshots} {
		if problem != f.Problem && !c.target.FailsOn(c.Name, problem) {
			continue
		}
		if err := c.surveyProblem(r, problem); err != nil {
			return nil, err
		}
	}
	return c.surveyed, nil
}

// surveyProblem repeats a check of r without the fields that have differed, until it finds no further one.
func (c *Checker) surveyProblem(r *run, problem sequence.Problem) error {
	check := func() error {
		n := len(r.calls)
		switch {
		case problem == sequence.ProblemNondeterminism:
			return c.checkSources(r, hooks.None)
		case n > 0 && c.CanRestore():
			return c.runTrial(r, trial{save: n}, slices.Compact([]int{0, n - 1}))
		}
		return nil
	}

	for known := -1; known < len(c.surveyed) && !c.ended(); {
		known = len(c.surveyed)
		found, err := c.collect(func(runner.Key) bool { return true }, check)
		if err != nil {
			return err
		}
		for _, d := range found {
			if d.endsCheck() {
				c.surveyed = addNames(c.surveyed, d.lost...)

				// Latent differences are not skipped, since the other checks must still record them.
				d.fields = d.fields[:len(d.fields)-len(latentChanges(d.suspects))]
				c.surveyed = addNames(c.surveyed, d.shownFields()...)
			}
		}
	}
	return nil
}

// shownFields returns the topField of each change that the story of d shows.
func (d *difference) shownFields() (names []string) {
	for _, change := range slices.Concat(d.fields, d.laterChanges) {
		names = addNames(names, topField(change.Field))
	}
	return names
}

// otherFieldsNote returns a note with the differing fields that the description of d leaves out, or nil if there are
// none.
func (d *difference) otherFieldsNote() []string {
	shown := slices.Concat(d.shownFields(), abbreviated(d.lost))
	others := addNames(nil, slices.Concat(d.surveyedFields, d.lost)...)
	for _, l := range d.suspects {
		others = addNames(others, topField(l.Field))
	}
	others = slices.DeleteFunc(others, func(name string) bool { return slices.Contains(shown, name) })
	if len(others) == 0 {
		return nil
	}
	return []string{"These fields differ between replicas too: " + strings.Join(others, ", ") + "."}
}

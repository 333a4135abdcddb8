package twin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/runner"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/sequence"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
)

// Most machines count their work, and every field of a raft.FSM is judged. If each counter ended the search, the user
// would excuse one a run, and would not see a real loss until the last is gone. So a lone number, flag or time that no
// snapshot carries ends no check. All of them become one violation, after any others. It stays a violation, since a
// lost flag looks just like a counter.

// loneField is a lone value that has differed.
type loneField struct {
	gostate.Lone
	// causes are phrases such as "depends on the clock".
	causes  []string
	example *runner.Counterexample
	// findings has its name in each check.
	findings []accept.Finding
	// suspected is set if it has differed where a reply or a property has too. That violation names it.
	suspected bool
}

// takeLone removes the lone values from found, which compares a with b by the given rules, and returns them. a is a
// state of the original, and b one of other.
func (c *Checker) takeLone(found *gostate.TwinChanges, a, b *outcome, other *machine,
	rules gostate.TwinOptions) (lone []gostate.Lone, err error) {
	if !c.isFSM || c.glancing {
		return nil, nil
	}

	due := false
	for _, f := range found.Fields {
		if f.Lone != nil && !slices.Contains(c.carried, f.Name) {
			lone = append(lone, *f.Lone)
			due = c.isProbeDue(f.Name) || due
		}
	}
	if due {
		if lone, err = c.withoutCarried(lone, a, b, other); err != nil {
			return nil, err
		}
	}

	switch len(lone) {
	case 0:
	case len(found.Fields):
		*found = gostate.TwinChanges{}
	default: // the list of changes is short, and they must not fill it
		rules.Skipped = loneNames(lone)
		*found, err = c.diff(a, b, rules)
	}
	return lone, err
}

// withoutCarried returns those of lone whose difference between a and b does not pass through snapshots.
func (c *Checker) withoutCarried(lone []gostate.Lone, a, b *outcome, other *machine) ([]gostate.Lone, error) {
	err := c.probe(a, b, other, func(a, b *outcome) error {
		found, err := c.diff(a, b, gostate.TwinOptions{})
		for _, f := range found.Fields {
			if slices.Contains(loneNames(lone), f.Name) {
				c.carried = addNames(c.carried, f.Name)
			}
		}
		return err
	})
	return slices.DeleteFunc(lone, func(l gostate.Lone) bool { return slices.Contains(c.carried, l.Field) }), err
}

func loneNames(lone []gostate.Lone) (names []string) {
	for _, l := range lone {
		names = append(names, l.Field)
	}
	return names
}

func loneChanges(lone []gostate.Lone) (changes []gostate.Change) {
	for _, l := range lone[:min(len(lone), shownChanges)] {
		changes = append(changes, l.Change)
	}
	return changes
}

// reportLone reports d once for each lone value, with a key of its own, so that shrinking keeps that value.
func (c *Checker) reportLone(problem sequence.Problem, d difference, lone []gostate.Lone, report func(*difference)) {
	for _, l := range lone {
		d := d
		d.key = runner.NewKey(problem, c.Name, "lone "+l.Field)
		d.lone = &l
		report(&d)
	}
}

// noteLone records the lone value of d, or suspects those that have differed beside a violation.
func (c *Checker) noteLone(d *difference) {
	if d.lone == nil {
		if !c.surveying && c.wanted(d.key) {
			c.suspect(d.suspects)
		}
		return
	}

	if c.known[d.key] == nil {
		c.known[d.key] = new(d.trial)
	}
	f := c.loneNamed(d.lone.Field)
	if f == nil {
		f = &loneField{Lone: *d.lone, example: c.counterexample(d, "")}
		c.lone = append(c.lone, f)
	}

	f.findings = accept.Union(f.findings, inField(d.check(), f.Field))
	switch {
	case d.key.Problem == sequence.ProblemNondeterminism:
		f.causes = addNames(f.causes, dependence(d, ""))
	case d.failure == changedSaver:
		f.causes = addNames(f.causes, "is changed by a snapshot")
	default:
		f.causes = addNames(f.causes, "differs after Restore")
	}
}

func (c *Checker) suspect(lone []gostate.Lone) {
	for _, l := range lone {
		if f := c.loneNamed(l.Field); f != nil {
			f.suspected = true
		}
	}
}

func (c *Checker) loneNamed(name string) *loneField {
	if i := slices.IndexFunc(c.lone, func(f *loneField) bool { return f.Field == name }); i >= 0 {
		return c.lone[i]
	}
	return nil
}

// knownLone returns the names of the lone values that have differed so far, and that no snapshot carries.
func (c *Checker) knownLone() (names []string) {
	for _, f := range c.lone {
		if !slices.Contains(c.carried, f.Field) {
			names = append(names, f.Field)
		}
	}
	return names
}

// unshownLone returns the lone values that no snapshot, reply or property has shown, by name.
func (c *Checker) unshownLone() []*loneField {
	list := slices.DeleteFunc(slices.Clone(c.lone), func(f *loneField) bool {
		return f.suspected || slices.Contains(c.carried, f.Field)
	})
	slices.SortFunc(list, func(a, b *loneField) int { return strings.Compare(a.Field, b.Field) })
	return list
}

// learnLone adds what another checker of the program knows of lone values.
func (c *Checker) learnLone(other *Checker) {
	c.carried = addNames(c.carried, other.carried...)
	for _, theirs := range other.lone {
		f := c.loneNamed(theirs.Field)
		if f == nil {
			f = &loneField{Lone: theirs.Lone, example: theirs.example}
			c.lone = append(c.lone, f)
		}
		if key := theirs.example.Key; c.known[key] == nil {
			c.known[key] = other.known[key]
		}
		f.causes = addNames(f.causes, theirs.causes...)
		f.findings = accept.Union(f.findings, theirs.findings...)
		f.suspected = f.suspected || theirs.suspected
	}
}

// Lone returns the one finding for the lone values that c and other checkers of its program have seen, or nil.
// Violation describes it with all of them.
func (c *Checker) Lone(others ...*Checker) *runner.Counterexample {
	for _, other := range others {
		c.learnLone(other)
	}
	list := c.unshownLone()
	if len(list) == 0 {
		return nil
	}

	// The verdict's line is about the example. A source of nondeterminism has a place to name.
	isSource := func(f *loneField) bool { return f.example.Problem == sequence.ProblemNondeterminism }
	return list[max(0, slices.IndexFunc(list, isSource))].example
}

// loneNotes lists the lone values, and says what to do. Saving comes first: a directive hides a real loss for good.
func (c *Checker) loneNotes() []string {
	notes := []string{"These numbers, flags or times differ between replicas, though no reply or snapshot showed them:"}
	var named, unnamed []string
	for _, f := range c.unshownLone() {
		notes = append(notes, fmt.Sprintf("  %s %s", f.Field, strings.Join(f.causes, ", and ")))
		if f.LocalName != "" {
			named = addNames(named, f.LocalName)
		} else {
			unnamed = append(unnamed, f.Field)
		}
	}

	notes = append(notes, "If they are state, compute them from the log, save them in Snapshot, and restore them.")
	if len(named) > 0 {
		notes = append(notes, "If they are only statistics, paste this into a file with //go:build lockstep:",
			"  //lockstep:local "+strings.Join(named, " "))
	}
	if len(unnamed) > 0 {
		notes = append(notes, "For a mere statistic, write //lockstep:local above "+strings.Join(unnamed, ", ")+".")
	}
	return notes
}

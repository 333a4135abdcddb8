package twin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file reports latent differences. A check records the shortest example of each. At the end, the examples of a
// field are grouped into a field difference, which is shrunk, confirmed, and printed in the table of fields with the
// directives that would accept it.

// latentExample is the shortest known sequence that shows a latent difference in one check and shape. No directive
// accepts that difference.
type latentExample struct {
	gostate.Latent
	// example holds the sequence and the key of the difference.
	example *runner.Counterexample
	// trial is the trial that has shown the difference, or zero for nondeterminism.
	trial trial
	// line is the finding in the directive that is printed for the user.
	line accept.Finding
	// names lists all findings by which a directive can accept the difference (see latentFindings).
	names []accept.Finding
	// cause is the example's reason with the name of the field left out, so that fields can be grouped by it.
	cause string
	// rank orders the examples of one field. The lowest is shown, and its directive may cover the later ones.
	rank int
}

// fieldDiff is a field that differs with no consequence found. A field has one fieldDiff for nondeterminism and one for
// snapshots, at most. Result.Arrange merges the two.
type fieldDiff struct {
	// latentExample is the example of the lowest rank.
	*latentExample
	// lines holds the findings of the directives that accept all examples of this fieldDiff.
	lines []accept.Finding
	// suspected is set if the field differed before a violation.
	suspected bool
	// paths is the field's entry in Checker.latentPaths. Only the first fieldDiff of a field has it.
	paths []string
	// sameCause lists the fields of all field differences with the same cause. The sentence of each names them all.
	sameCause []string
}

// recordLatent keeps d as the example of its latent difference, unless a directive accepts that or the known example is
// at least as short.
func (c *Checker) recordLatent(d *difference) {
	// This comes before the directives are consulted, so that they do not change the course of a search.
	trace := d.run.traceUntil(d.at + 1)
	if c.known[d.key] == nil {
		c.known[d.key] = new(d.trial)
		c.pendingLatentTraces = append(c.pendingLatentTraces, trace)
	}

	old := c.latentExamples[d.key]
	if old != nil && old.example.Trace.Size() <= trace.Size() {
		return
	}
	names := d.latentFindings()
	if c.acceptsAny(names) {
		return
	}

	unnamed := *d
	unnamed.lost = []string{}
	o := &latentExample{Latent: *d.latent, example: c.counterexample(d, ""), trial: d.trial, names: names,
		line:  accept.Finding{Check: d.check(), Subject: d.latent.Subject, Shapes: d.latent.Shape},
		cause: c.reason(&unnamed, ""), rank: d.rank()}

	c.latentExamples[d.key] = o
	if old == nil && c.OnFieldDiff != nil {
		c.OnFieldDiff(asFieldDiff(c.target.Describe(o.example),
			&fieldDiff{latentExample: o, lines: []accept.Finding{o.line}}))
	}
}

// rank returns the latentExample.rank of d. Nondeterminism comes first, since it has a line of code to name. Then come
// differences directly after a snapshot, after later calls, and after an overlap.
func (d *difference) rank() int {
	switch {
	case d.key.Problem == sequence.ProblemNondeterminism:
		return 0
	case !d.isLater():
		return 1
	case d.trial.overlap > 0:
		return 4
	case d.followsEarlierDiff:
		return 3
	}
	return 2
}

// MergeLatent adds the latent differences that another checker of the program has seen.
func (c *Checker) MergeLatent(other *Checker) {
	for subject, paths := range other.latentPaths {
		c.latentPaths[subject] = addNames(c.latentPaths[subject], paths...)
	}
	for key, o := range other.latentExamples {
		if old := c.latentExamples[key]; old == nil || o.example.Trace.Size() < old.example.Trace.Size() {
			c.latentExamples[key] = o
		}
	}
}

// uncoveredFieldDiffs groups the latent examples into field differences, sorted by field. It leaves out each example
// that is covered by one of lines, or by the directive of an earlier example.
func (c *Checker) uncoveredFieldDiffs(lines []accept.Finding) (diffs []*fieldDiff) {
	byName := func(a, b accept.Finding) int { return cmp.Compare(a.String(), b.String()) }
	sorted := slices.SortedFunc(maps.Values(c.latentExamples), func(a, b *latentExample) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), a.rank-b.rank, cmp.Compare(a.Shape, b.Shape),
			slices.CompareFunc(a.names, b.names, byName))
	})

	for _, o := range sorted {
		if slices.ContainsFunc(lines, func(l accept.Finding) bool { return slices.ContainsFunc(o.names, l.Covers) }) {
			continue
		}

		// The examples of a field are adjacent, and their ranks put nondeterminism before snapshots.
		if len(diffs) == 0 || diffs[len(diffs)-1].Subject != o.Subject {
			diffs = append(diffs, &fieldDiff{latentExample: o, paths: c.latentPaths[o.Subject]})
		} else if diffs[len(diffs)-1].example.Problem != o.example.Problem {
			diffs = append(diffs, &fieldDiff{latentExample: o})
		}
		last := diffs[len(diffs)-1]
		last.lines = accept.Union(last.lines, o.line)
		lines = accept.Union(lines, o.line)
	}
	return diffs
}

// resolveFieldDiffs returns the field differences to report in addition to the violations, and settles the suspects of
// those violations. If only one field has differed before a violation, that field is the likely cause, so the violation
// takes over its directive for the same check.
func (c *Checker) resolveFieldDiffs(violations []*runner.Failure) []*fieldDiff {
	violations = slices.DeleteFunc(slices.Clone(violations),
		func(v *runner.Failure) bool { return v.Canister != c.Name })
	var lines []accept.Finding
	for _, v := range violations {
		lines = append(lines, v.Findings...)
	}

	var uncovered []accept.Finding
	for _, r := range c.uncoveredFieldDiffs(lines) {
		uncovered = append(uncovered, r.lines...)
	}

	// A suspect with shapes is a latent difference. It stays with its violation only if it is the sole suspect.
	suspected := map[string]bool{}
	for _, v := range violations {
		suspects := v.Suspects
		v.Suspects = nil
		for _, s := range suspects {
			if s.Shapes == 0 {
				v.Suspects = append(v.Suspects, s)
				continue
			}

			suspected[s.Subject] = true
			isOwn := func(l accept.Finding) bool { return l.Check == s.Check && l.Subject == s.Subject }
			if i := slices.IndexFunc(uncovered, isOwn); i >= 0 && len(suspects) == 1 {
				v.Suspects = []accept.Finding{uncovered[i]}
				v.Findings = accept.Union(v.Suspects, v.Findings...)
				lines = append(lines, uncovered[i])
			}
		}
	}

	// Group again, without the directives that violations have taken over.
	diffs := c.uncoveredFieldDiffs(lines)
	byCause := map[string][]string{}
	for _, r := range diffs {
		byCause[r.cause] = addNames(byCause[r.cause], topField(r.Field))
	}
	for _, r := range diffs {
		r.suspected = suspected[r.Subject]
		r.sameCause = byCause[r.cause]
	}
	return diffs
}

// FieldDiff is the failure for a field that differs with no consequence found.
type FieldDiff struct {
	*runner.Failure
	// Origin is the example before shrinking.
	Origin *runner.Counterexample
}

// FieldDiffs shrinks and confirms the field differences that c has seen, as Violation does. It also completes the
// findings of the violations. All field differences together get at most the work of one violation.
func (c *Checker) FieldDiffs(ctx context.Context, violations []*runner.Failure,
	plain *canister.Engine) (list []FieldDiff,
	err error) {
	diffs := c.resolveFieldDiffs(violations)
	if len(diffs) == 0 {
		return nil, nil
	}

	fresh, err := c.NewChecker(plain)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, fresh.Close()) }()
	c.reproducesFieldDiff, fresh.reproducesFieldDiff = true, true
	defer func() { c.reproducesFieldDiff = false }()

	for _, r := range diffs {
		c.known[r.example.Key] = &r.trial // shrink starts from it, and the example may be another checker's
		small, err := c.shrink(ctx, r.example, violationWork/uint64(max(len(diffs), 4)))
		if err != nil {
			return nil, err
		}
		v, err := fresh.confirm(&small, r.adopt)
		if err != nil {
			return nil, err
		}
		list = append(list, FieldDiff{Failure: asFieldDiff(v, r), Origin: r.example})
	}
	return list, nil
}

// replayFieldDiffs is like FieldDiffs after the replay of one sequence, but does not shrink. It then forgets the
// examples, so that the next sequence is judged by itself.
func (c *Checker) replayFieldDiffs(violations []*runner.Failure) (list []*runner.Failure, _ error) {
	c.reproducesFieldDiff = true
	defer func() { c.reproducesFieldDiff = false }()
	defer clear(c.latentExamples)
	defer clear(c.latentPaths)

	for _, r := range c.resolveFieldDiffs(violations) {
		v, err := c.confirm(&shrunkFailure{Counterexample: *r.example, complete: true}, r.adopt)
		if err != nil {
			return nil, err
		}
		list = append(list, asFieldDiff(v, r))
	}
	return list, nil
}

// adopt takes the values of r from d, its reproduction, and makes the sentence of d name all fields with the same
// cause.
func (r *fieldDiff) adopt(d *difference) {
	r.Latent = *d.latent
	d.lost = r.sameCause
}

// asFieldDiff gives v the field and the findings of r, and returns v.
func asFieldDiff(v *runner.Failure, r *fieldDiff) *runner.Failure {
	v.Name = strings.TrimSuffix(v.Name, string(v.Problem)) + "field"
	v.Findings = r.lines
	v.Field = &runner.Field{Name: r.Subject, Path: display.OneLine(cmp.Or(r.Path, "state")), Suspected: r.suspected,
		Before: display.OneLine(cmp.Or(r.Before, "absent")), After: display.OneLine(cmp.Or(r.After, "absent"))}
	for _, path := range r.paths {
		if path != withoutKeys(r.Field) {
			v.Field.OtherPaths = append(v.Field.OtherPaths, path)
		}
	}
	return v
}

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

// latentExample is the shortest example of a latent difference in one check and shape, which no directive accepts.
type latentExample struct {
	gostate.Latent
	example *runner.Counterexample
	trial   trial
	// line is the directive to print, and names is as difference.latentFindings.
	line  accept.Finding
	names []accept.Finding
	// cause is the sentence of the example without its field.
	cause string
	// rank orders the observations of a field. The first is its example, and lines may cover those after them.
	rank int
}

// fieldDiff is a field that differs with no consequence found. It has one for each problem, which Result.Arrange joins.
type fieldDiff struct {
	*latentExample
	lines     []accept.Finding
	suspected bool
	// paths is from Checker.latentPaths. Only the first row of a field has it.
	paths []string
	// sameCause has the fields of all rows with its cause. Their sentences all name those.
	sameCause []string
}

// recordLatent records the latent difference of d, unless it is accepted.
func (c *Checker) recordLatent(d *difference) {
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
	if old == nil && c.FoundRow != nil {
		c.FoundRow(asFieldDiff(c.target.Describe(o.example), &fieldDiff{latentExample: o, lines: []accept.Finding{o.line}}))
	}
}

// rank returns observation.rank. A source of nondeterminism comes first, since it has a line of code to name.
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

// LearnRows adds the latent differences that another checker of the program has seen.
func (c *Checker) LearnRows(other *Checker) {
	for subject, paths := range other.latentPaths {
		c.latentPaths[subject] = addNames(c.latentPaths[subject], paths...)
	}
	for key, o := range other.latentExamples {
		if old := c.latentExamples[key]; old == nil || o.example.Trace.Size() < old.example.Trace.Size() {
			c.latentExamples[key] = o
		}
	}
}

// uncoveredFieldDiffs returns the rows of the observations that the given lines do not cover.
func (c *Checker) uncoveredFieldDiffs(lines []accept.Finding) (rows []*fieldDiff) {
	byName := func(a, b accept.Finding) int { return cmp.Compare(a.String(), b.String()) }
	sorted := slices.SortedFunc(maps.Values(c.latentExamples), func(a, b *latentExample) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), a.rank-b.rank, cmp.Compare(a.Shape, b.Shape),
			slices.CompareFunc(a.names, b.names, byName))
	})

	for _, o := range sorted {
		if slices.ContainsFunc(lines, func(l accept.Finding) bool { return slices.ContainsFunc(o.names, l.Covers) }) {
			continue
		}
		if len(rows) == 0 || rows[len(rows)-1].Subject != o.Subject {
			rows = append(rows, &fieldDiff{latentExample: o, paths: c.latentPaths[o.Subject]})
		} else if rows[len(rows)-1].example.Problem != o.example.Problem {
			rows = append(rows, &fieldDiff{latentExample: o})
		}
		last := rows[len(rows)-1]
		last.lines = accept.Union(last.lines, o.line)
		lines = accept.Union(lines, o.line)
	}
	return rows
}

// resolveFieldDiffs returns the rows to report with the violations. If only one field has differed before a violation, that
// violation takes over the field's line for its own check.
func (c *Checker) resolveFieldDiffs(violations []*runner.Failure) []*fieldDiff {
	violations = slices.DeleteFunc(slices.Clone(violations), func(v *runner.Failure) bool { return v.Canister != c.Name })
	var lines []accept.Finding
	for _, v := range violations {
		lines = append(lines, v.Findings...)
	}

	var ofRows []accept.Finding
	for _, r := range c.uncoveredFieldDiffs(lines) {
		ofRows = append(ofRows, r.lines...)
	}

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
			if i := slices.IndexFunc(ofRows, isOwn); i >= 0 && len(suspects) == 1 {
				v.Suspects = []accept.Finding{ofRows[i]}
				v.Findings = accept.Union(v.Suspects, v.Findings...)
				lines = append(lines, ofRows[i])
			}
		}
	}

	rows := c.uncoveredFieldDiffs(lines)
	byCause := map[string][]string{}
	for _, r := range rows {
		byCause[r.cause] = addNames(byCause[r.cause], topField(r.Field))
	}
	for _, r := range rows {
		r.suspected = suspected[r.Subject]
		r.sameCause = byCause[r.cause]
	}
	return rows
}

// FieldDiff is the failure for a field that differs with no consequence found, and its example before shrinking.
type FieldDiff struct {
	*runner.Failure
	Origin *runner.Counterexample
}

// Rows is like Violation for the latent differences that c has seen. It also completes the findings of the violations.
// All rows together get at most the work of one violation.
func (c *Checker) Rows(ctx context.Context, violations []*runner.Failure, plain *canister.Engine) (list []FieldDiff,
	err error) {
	rows := c.resolveFieldDiffs(violations)
	if len(rows) == 0 {
		return nil, nil
	}

	fresh, err := c.NewChecker(plain)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, fresh.Close()) }()
	c.reproducesFieldDiff, fresh.reproducesFieldDiff = true, true
	defer func() { c.reproducesFieldDiff = false }()

	for _, r := range rows {
		c.known[r.example.Key] = &r.trial
		small, err := c.shrink(ctx, r.example, violationWork/uint64(max(len(rows), 4)))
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

// replayFieldDiffs is Rows for the replays of one sequence. It then forgets them, so that the next is judged by itself.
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

// adopt makes d the example of r.
func (r *fieldDiff) adopt(d *difference) {
	r.Latent = *d.latent
	d.lost = r.sameCause
}

// asFieldDiff makes v the failure of r, and returns it.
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

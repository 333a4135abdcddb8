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

// observation is the shortest example of a latent difference in one check and shape, which no directive accepts.
type observation struct {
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

// row is a field that differs with no consequence found. It has one for each problem, which Result.Arrange joins.
type row struct {
	*observation
	lines     []accept.Finding
	suspected bool
	// paths is from Checker.latentPaths. Only the first row of a field has it.
	paths []string
	// sameCause has the fields of all rows with its cause. Their sentences all name those.
	sameCause []string
}

// observe records the latent difference of d, unless it is accepted.
func (c *Checker) observe(d *difference) {
	trace := d.run.traceUntil(d.at + 1)
	if c.known[d.key] == nil {
		c.known[d.key] = new(d.trial)
		c.unsaved = append(c.unsaved, trace)
	}

	old := c.observed[d.key]
	if old != nil && old.example.Trace.Size() <= trace.Size() {
		return
	}
	names := d.latentFindings()
	if c.acceptsAny(names) {
		return
	}

	unnamed := *d
	unnamed.lost = []string{}
	o := &observation{Latent: *d.latent, example: c.counterexample(d, ""), trial: d.trial, names: names,
		line:  accept.Finding{Check: d.check(), Subject: d.latent.Subject, Shapes: d.latent.Shape},
		cause: c.reason(&unnamed, ""), rank: d.rank()}
	c.observed[d.key] = o
	if old == nil && c.FoundRow != nil {
		c.FoundRow(asRow(c.target.Describe(o.example), &row{observation: o, lines: []accept.Finding{o.line}}))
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
	case d.shapeless:
		return 3
	}
	return 2
}

// LearnRows adds the latent differences that another checker of the program has seen.
func (c *Checker) LearnRows(other *Checker) {
	for subject, paths := range other.latentPaths {
		c.latentPaths[subject] = addNames(c.latentPaths[subject], paths...)
	}
	for key, o := range other.observed {
		if old := c.observed[key]; old == nil || o.example.Trace.Size() < old.example.Trace.Size() {
			c.observed[key] = o
		}
	}
}

// rowsWithout returns the rows of the observations that the given lines do not cover.
func (c *Checker) rowsWithout(lines []accept.Finding) (rows []*row) {
	byName := func(a, b accept.Finding) int { return cmp.Compare(a.String(), b.String()) }
	sorted := slices.SortedFunc(maps.Values(c.observed), func(a, b *observation) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), a.rank-b.rank, cmp.Compare(a.Shape, b.Shape),
			slices.CompareFunc(a.names, b.names, byName))
	})

	for _, o := range sorted {
		if slices.ContainsFunc(lines, func(l accept.Finding) bool { return slices.ContainsFunc(o.names, l.Covers) }) {
			continue
		}
		if len(rows) == 0 || rows[len(rows)-1].Subject != o.Subject {
			rows = append(rows, &row{observation: o, paths: c.latentPaths[o.Subject]})
		} else if rows[len(rows)-1].example.Problem != o.example.Problem {
			rows = append(rows, &row{observation: o})
		}
		last := rows[len(rows)-1]
		last.lines = accept.Union(last.lines, o.line)
		lines = accept.Union(lines, o.line)
	}
	return rows
}

// rowsBeside returns the rows to report with the violations. If only one field has differed before a violation, that
// violation takes over the field's line for its own check.
func (c *Checker) rowsBeside(violations []*runner.Failure) []*row {
	violations = slices.DeleteFunc(slices.Clone(violations), func(v *runner.Failure) bool { return v.Canister != c.Name })
	var lines []accept.Finding
	for _, v := range violations {
		lines = append(lines, v.Findings...)
	}

	var ofRows []accept.Finding
	for _, r := range c.rowsWithout(lines) {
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

	rows := c.rowsWithout(lines)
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

// Row is the failure for a field that differs with no consequence found, and its example before shrinking.
type Row struct {
	*runner.Failure
	Origin *runner.Counterexample
}

// Rows is like Violation for the latent differences that c has seen. It also completes the findings of the violations.
// All rows together get at most the work of one violation.
func (c *Checker) Rows(ctx context.Context, violations []*runner.Failure, plain *canister.Engine) (list []Row,
	err error) {
	rows := c.rowsBeside(violations)
	if len(rows) == 0 {
		return nil, nil
	}

	fresh, err := c.NewChecker(plain)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, fresh.Close()) }()
	c.seeksRow, fresh.seeksRow = true, true
	defer func() { c.seeksRow = false }()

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
		list = append(list, Row{Failure: asRow(v, r), Origin: r.example})
	}
	return list, nil
}

// replayRows is Rows for the replays of one sequence. It then forgets them, so that the next is judged by itself.
func (c *Checker) replayRows(violations []*runner.Failure) (list []*runner.Failure, _ error) {
	c.seeksRow = true
	defer func() { c.seeksRow = false }()
	defer clear(c.observed)
	defer clear(c.latentPaths)

	for _, r := range c.rowsBeside(violations) {
		v, err := c.confirm(&shrunk{Counterexample: *r.example, complete: true}, r.adopt)
		if err != nil {
			return nil, err
		}
		list = append(list, asRow(v, r))
	}
	return list, nil
}

// adopt makes d the example of r.
func (r *row) adopt(d *difference) {
	r.Latent = *d.latent
	d.lost = r.sameCause
}

// asRow makes v the failure of r, and returns it.
func asRow(v *runner.Failure, r *row) *runner.Failure {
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

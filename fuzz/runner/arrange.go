package runner

import (
	"cmp"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Arrange makes one report of the failures of a raft.FSM, whichever engines have found them. Each defect appears once,
// with its directives. Those of an upgrade come first, those that need a generated entry follow the others, and rows
// come last. The defects of an ordinary package get their directives too.
// It may be called again after more were added.
func (r *Result) Arrange() {
	byRank := func(a, b *Failure) int { return cmp.Compare(a.rank(), b.rank()) }
	before := slices.Clone(r.Violations)
	sortViolations := func() {
		slices.SortStableFunc(r.Violations, func(a, b *Failure) int {
			if r.Replays != nil && a.Field == nil && b.Field == nil { // those keep the order of their files
				return 0
			}
			return byRank(a, b)
		})
	}
	sortViolations()
	slices.SortStableFunc(r.Warnings, byRank)

	// A violation that did not repeat hides none that did. A module does not repeat the panics of which it warns.
	hides := func(k, f *Failure) bool { return (k.Confirmed || !f.Confirmed) && k.Explains(f) }
	r.Violations = merged(r.Violations, hides)
	sortViolations() // rows may have gained shapes
	r.Warnings = slices.DeleteFunc(merged(r.Warnings, (*Failure).Explains), func(w *Failure) bool {
		return slices.ContainsFunc(r.Violations, func(v *Failure) bool { return v.Confirmed && v.Explains(w) })
	})
	for _, f := range slices.Concat(r.Violations, r.Warnings) {
		f.Accept = nil
		for _, finding := range f.Findings {
			isAround := func(other accept.Finding) bool { return other.Subject != finding.Subject && other.Covers(finding) }
			if !finding.HidesDatabase && !slices.ContainsFunc(f.Findings, isAround) {
				f.Accept = append(f.Accept, finding.Line())
			}
		}
	}

	// The summary describes the first violation.
	first := slices.IndexFunc(r.Violations, func(f *Failure) bool { return f.Confirmed })
	if r.Verdict == verdict.Violation && first >= 0 && !slices.Equal(before, r.Violations) {
		r.ConcludeViolation(r.Violations[first])
	}
}

func (f *Failure) rank() int {
	switch {
	case f.CrossesVersions:
		return -1
	case f.Field != nil && !f.Confirmed:
		return math.MaxInt
	case f.Field != nil:
		return 2 + f.fieldDiffRank()
	case len(f.Generated) > 0:
		return 1
	}
	return 0
}

// merged returns the failures that no earlier one explains. That one gets their findings.
func merged(failures []*Failure, explains func(earlier, f *Failure) bool) []*Failure {
	kept := failures[:0]
	for _, f := range failures {
		i := slices.IndexFunc(kept, func(k *Failure) bool { return explains(k, f) })
		if i < 0 {
			kept = append(kept, f)
			continue
		}

		if f.Field != nil {
			kept[i].mergeFieldDiff(f)
		}
		for _, finding := range f.Findings {
			// One common shape covers a finding, but the directive needs all.
			covers := func(k accept.Finding) bool { return k.Covers(finding) }
			if finding.Shapes != 0 || !slices.ContainsFunc(kept[i].Findings, covers) {
				kept[i].Findings = accept.Union(kept[i].Findings, finding)
			}
		}
	}
	return kept
}

// Explains reports whether other is a further sign of the defect of f.
func (f *Failure) Explains(other *Failure) bool {
	// A row's directives accept nothing else, and no others are sure to accept it.
	if f.Field != nil || other.Field != nil {
		isSameField := f.Field != nil && other.Field != nil && f.Field.Name == other.Field.Name
		return isSameField && f.Canister == other.Canister && (other.File == "" || f.File == other.File)
	}

	// Only the native judge sets Key. Each replayed file keeps its own violation.
	crossesEngines := (f.Key == "") != (other.Key == "")
	isRelated := f.Problem == other.Problem && f.Canister == other.Canister && f.File == other.File
	hasCauses := f.Cause != "" && other.Cause != ""
	switch {
	case !isRelated || len(f.Findings) == 0 || len(other.Findings) == 0:
		return false
	case f.Key != "" && other.Key != "": // the native judge has told them apart
		return false
	case hasCauses && crossesEngines:
		return mayBeSameStack(strings.Fields(f.Cause), strings.Fields(other.Cause))
	case hasCauses:
		return f.Cause == other.Cause
	}

	// One lost counter may show in a reply, a getter, a property and other fields.
	signs := other.Suspects
	if len(signs) == 0 {
		signs = other.Findings
	}
	isNew := func(sign accept.Finding) bool {
		return !slices.ContainsFunc(f.Findings, func(own accept.Finding) bool {
			return own == sign || crossesEngines && mayBeSameDefect(own, sign)
		})
	}
	return !slices.ContainsFunc(signs, isNew)
}

// mayBeSameStack reports whether two engines' lists of lines may be those of one stack. The engines keep different numbers
// of frames, and different parts of a file's path.
func mayBeSameStack(a, b []string) bool {
	n := min(len(a), len(b))
	return slices.EqualFunc(a[:n], b[:n], func(x, y string) bool { return path.Base(x) == path.Base(y) })
}

// mayBeSameDefect reports whether two engines' findings may name one defect. They name fields to different depths, and a module
// calls an overtaken entry a panic.
func mayBeSameDefect(a, b accept.Finding) bool {
	for _, f := range []*accept.Finding{&a, &b} {
		if f.Check == accept.Overtaken {
			f.Check = accept.Panic
		}
	}
	return a.Covers(b) || b.Covers(a)
}

// GeneratedNote returns a sentence about the generated entries that the failure needs, or "".
func (f *Failure) GeneratedNote() string {
	const named = 6
	var numbers []string
	for _, n := range f.Generated {
		numbers = append(numbers, strconv.Itoa(n))
	}

	switch n := len(numbers); {
	case n == 0:
		return ""
	case n == 1:
		return "The entry of step " + numbers[0] + " is generated, so your server may never send it."
	case n > named:
		return display.Count(uint64(n), "entry") + " are generated, so your server may never send them."
	}
	return "The entries of steps " + strings.Join(numbers, ", ") + " are generated, so your server may never send them."
}

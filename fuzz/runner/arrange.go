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

// Arrange merges and orders the failures that the module's search and the native judge have found in a raft.FSM. Each
// defect then appears once, with the directives that accept it. The failures of an upgrade come first. Failures that
// need a generated entry follow those that need none, and field differences come last. The defects of an ordinary
// package get their directives too. Arrange may be called again after more failures were added.
func (r *Result) Arrange() {
	byRank := func(a, b *Failure) int { return cmp.Compare(a.rank(), b.rank()) }
	before := slices.Clone(r.Violations)
	sortViolations := func() {
		slices.SortStableFunc(r.Violations, func(a, b *Failure) int {
			if r.Replays != nil && a.Field == nil && b.Field == nil { // these keep the order of the replayed files
				return 0
			}
			return byRank(a, b)
		})
	}
	sortViolations()
	slices.SortStableFunc(r.Warnings, byRank)

	// An unconfirmed violation never hides a confirmed one. Warnings are merged without that rule, since a module's
	// search does not confirm the panics of which it warns.
	hides := func(k, f *Failure) bool { return (k.Confirmed || !f.Confirmed) && k.Explains(f) }
	r.Violations = merged(r.Violations, hides)
	sortViolations() // a field difference may have gained shapes, and so another rank
	r.Warnings = slices.DeleteFunc(merged(r.Warnings, (*Failure).Explains), func(w *Failure) bool {
		return slices.ContainsFunc(r.Violations, func(v *Failure) bool { return v.Confirmed && v.Explains(w) })
	})

	// A finding needs no directive if that of an enclosing field covers it. A whole database gets none.
	for _, f := range slices.Concat(r.Violations, r.Warnings) {
		f.Accept = nil
		for _, finding := range f.Findings {
			isAround := func(other accept.Finding) bool {
				return other.Subject != finding.Subject && other.Covers(finding)
			}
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

// rank returns the position of f's group in a report. Lower ranks come first.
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

// merged returns the failures that no earlier failure explains, in the same slice. The earlier failure gets the
// findings of each failure that it explains.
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
			// Covers holds if two findings share one shape, but the directive must list all shapes. So a finding with
			// shapes is always added.
			covers := func(k accept.Finding) bool { return k.Covers(finding) }
			if finding.Shapes != 0 || !slices.ContainsFunc(kept[i].Findings, covers) {
				kept[i].Findings = accept.Union(kept[i].Findings, finding)
			}
		}
	}
	return kept
}

// Explains reports whether other is a further symptom of the defect of f.
func (f *Failure) Explains(other *Failure) bool {
	// A field difference merges only with one of the same field. Its directives accept no other failure, and the
	// directives of other failures are not sure to accept it.
	if f.Field != nil || other.Field != nil {
		isSameField := f.Field != nil && other.Field != nil && f.Field.Name == other.Field.Name
		return isSameField && f.Canister == other.Canister && (other.File == "" || f.File == other.File)
	}

	// The two engines are the module's search and the native judge, and only the latter sets Key. Each replayed file
	// keeps its own violation.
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

	// One lost counter may show in a reply, a getter, a property and other fields. So f explains other if it has all of
	// other's suspects or, without suspects, all of its findings.
	symptoms := other.Suspects
	if len(symptoms) == 0 {
		symptoms = other.Findings
	}
	isNew := func(symptom accept.Finding) bool {
		return !slices.ContainsFunc(f.Findings, func(own accept.Finding) bool {
			return own == symptom || (crossesEngines && mayBeSameDefect(own, symptom))
		})
	}
	return !slices.ContainsFunc(symptoms, isNew)
}

// mayBeSameStack reports whether two lists of source lines, one from each engine, may come from one stack. The engines
// keep different numbers of frames, and different parts of a file's path.
func mayBeSameStack(a, b []string) bool {
	n := min(len(a), len(b))
	return slices.EqualFunc(a[:n], b[:n], func(x, y string) bool { return path.Base(x) == path.Base(y) })
}

// mayBeSameDefect reports whether two findings, one from each engine, may name one defect. The engines name fields to
// different depths, and the module's search reports as a plain panic what the native judge calls accept.Overtaken.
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

package runner

import (
	"iter"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/defect"
)

// Some warnings about an ordinary Go package are defects, whatever its author has meant. They are violations without
// Config.FailOn, and a directive //lockstep:accept can accept each.

// IsViolation reports whether f counts as a violation rather than a warning.
func (t *Target) IsViolation(f *Counterexample) bool {
	return f.isDefect || t.Config.IsViolation(f.Problem)
}

// markDefect makes f a defect with the given finding. f gets a key that no warning of its problem has, so shrinking
// cannot turn it into a warning. place is the line of the defect, or "".
func (f *Counterexample) markDefect(finding accept.Finding, place string) {
	f.isDefect = true
	f.detail = finding.String() + " at " + place
	f.findings = []accept.Finding{finding}
	f.cause = place
}

// judgeTrap marks f, the failure for the trap e, if it shows a defect. It reports whether a directive accepts that
// defect.
func (r *Runner) judgeTrap(f *Counterexample, e executionEnd) (isAccepted bool) {
	// The defects of an older release are not those of the one under test.
	a := r.App(f.canister)
	if a == nil || e.method == nil || r.ReleaseOf(r.Named(a.Name)) != a.Last {
		return false
	}
	trap, isDefect := a.Last.rules.Judge(e.method.Export, e.text)
	if !isDefect || trap.IsAccepted {
		return trap.IsAccepted
	}

	// A nil dereference stays a warning if the search has generated a nil pointer, which clients may never send.
	if trap.IsNilDereference {
		generated, given := r.nilArguments(a, e)
		if generated {
			// The finding and the cause let Result.Arrange drop the warning if its line also fails without such a
			// pointer.
			f.findings, f.cause = []accept.Finding{trap.Finding}, trap.Place
			f.FollowsGeneratedNil = true
			return false
		}
		f.followsGivenNil = given
	}
	f.markDefect(trap.Finding, trap.Place)
	return false
}

// nilArguments reports whether a has received a generated nil pointer, and whether it has received a given one, up to
// the call that has ended in e. It is unknown whether the program has stored such a pointer, so the argument of New and
// of every earlier update counts.
func (r *Runner) nilArguments(a *App, e executionEnd) (generated, given bool) {
	note := func(release *Release, m *Method, message []byte) {
		if release.rules.HasNil(m.Export, message) {
			isGiven := r.isGivenMessage(m, message)
			generated, given = generated || !isGiven, given || isGiven
		}
	}

	generated = !a.Restored && a.First.Module.HasGeneratedArg() && a.First.rules.HasNil("", a.First.Module.Arg)
	note(a.Last, e.method, e.message)
	if generated {
		return generated, given
	}

	for s, release := range r.withReleases(r.Trace.Steps()) {
		if m := release.calledBy(&s); m != nil && s.Canister == a.Name && !s.Inert && !generated {
			message, _ := m.messageOf(&s)
			note(release, m, message)
		}
	}
	return generated, given
}

// withReleases yields each step of a sequence with the release that its canister runs at that step, if all upgrades
// succeed. The release is nil for a canister that is not among t.Apps.
func (t *Target) withReleases(steps []sequence.Step) iter.Seq2[sequence.Step, *Release] {
	return func(yield func(sequence.Step, *Release) bool) {
		running := map[string]*Release{}
		for _, a := range t.Apps {
			running[a.Name] = a.First
		}
		for _, s := range steps {
			if !yield(s, running[s.Canister]) {
				return
			}
			if a := t.App(s.Canister); a != nil && s.Action == sequence.Upgrade {
				running[a.Name] = a.Last
			}
		}
	}
}

// calledBy returns the method that s calls, or nil. r may be nil.
func (r *Release) calledBy(s *sequence.Step) *Method {
	if r == nil || s.Action != sequence.Call {
		return nil
	}
	return r.ByName[s.Method]
}

// maxFilled limits the nil pointers that WithoutNil replaces in one argument. A recursive type always has another.
const maxFilled = 32

// WithoutNil returns the steps with values in place of their generated nil pointers. It drops the calls for which that
// fails. fill returns a copy of an argument of m in which the nil pointer at p points to a value.
func (t *Target) WithoutNil(steps []sequence.Step, fill func(m *Method, arg []byte, p *candid.Part) []byte) (
	kept []sequence.Step) {
	for s, release := range t.withReleases(steps) {
		m := release.calledBy(&s)
		if m == nil {
			kept = append(kept, s)
			continue
		}

		hasNil := func() bool {
			message, _ := m.messageOf(&s)
			return release.rules.HasNil(m.Export, message) && !t.isGivenMessage(m, message)
		}
		for i := 0; i < maxFilled && hasNil(); i++ {
			s.Translation = nil
			if p := defect.FirstNil(s.Arg, m.IsCommand()); p != nil {
				s.Arg = fill(m, s.Arg, p)
			}
		}
		if !hasNil() {
			kept = append(kept, s)
		}
	}
	return kept
}

// savedFailOn returns the problems that the saved sequence of f must name, so that its replay fails.
func (t *Target) savedFailOn(f *Counterexample) sequence.Set[sequence.Problem] {
	// A defect fails its replay anyway, and must not name its problem: a fix may turn a runtime error into a panic of
	// the program's own, and the replay must then hold. The exception is a defect after a given nil pointer, since a
	// replay takes every nil pointer for a generated one.
	failsAnyway := f.isDefect && !f.followsGivenNil && !t.Config.FailOn.Has(f.Problem)
	if failsAnyway || !slices.Contains(sequence.Warnings, f.Problem) {
		return nil
	}
	return sequence.Set[sequence.Problem]{f.Problem}
}

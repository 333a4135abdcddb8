package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// Sometimes a property fails only after earlier calls of properties on the same machine. Those calls may have
// remembered a value, as to check that a revision never falls, and then the failure is a real defect. Or they may have
// corrupted the state, as by draining a heap. This file gathers the facts by which package policy tells the two apart.

// writesBefore returns the facts about the writes of the first n calls of properties. failed is the next call, which
// fails only if those have preceded it.
func (p propertyRuns) writesBefore(failed propertyCall, n int) policy.Facts {
	if p.program.IsAdapted {
		return policy.Facts{policy.WritesAreDiscarded: true}
	}

	// Read the state around each call, and then repeat the call. If a repeated call fails, no entry is to blame.
	ops := p.opsWithCalls(failed.before, p.calls[:n], func(all session.Properties) check.Ops {
		return check.Ops{session.CaptureOnly, all, session.CaptureOnly, all}
	})
	run := p.run(append(ops, failed.Properties))
	if p.clearAbandoned() || !run.failure.IsProperty() || run.Done != len(ops) {
		return nil
	}

	// Each pair of states shows what one call has written.
	var written []string
	leavesValues := false
	for around := range slices.Chunk(run.extraStates(), 2) {
		places := p.changes(around[0], around[1])
		written = ordered.Add(written, places...)
		leavesValues = leavesValues || anyOverlaps(places, p.changes(p.emptyState, around[1]))
	}

	// A run without properties shows whether entries write the same places.
	withoutCalls := p.run(p.opsWithCalls(failed.before, p.calls[:n+1], func(session.Properties) check.Ops {
		return check.Ops{session.CaptureOnly}
	}))
	isWritten := func(s session.State) bool { return anyOverlaps(p.changes(p.emptyState, s), written) }
	return policy.Facts{
		policy.FailsOnlyAfterEntry: true,
		policy.WritesState:         slices.ContainsFunc(withoutCalls.extraStates(), isWritten),
		policy.LeavesValues:        leavesValues,
		policy.WritesUnseen:        written == nil || hasUnreadStorage(&p.survey),
	}
}

// extraStates returns the states that a run has read besides those at its cut and at its end.
func (r *runResult) extraStates() []session.State {
	isCompared := func(s session.State) bool { return s.Image == r.Cut || s.Image == r.End }
	return slices.DeleteFunc(slices.Clone(r.States), isCompared)
}

// hasUnreadStorage reports whether a machine has data on disk that no image shows. Files beside a database are assumed
// to belong to it, as those of pebble do.
func hasUnreadStorage(s *image.Survey) bool { return s.Store || (s.Files && !s.Database) }

// noteUndecidedFailure makes the search undecided for a failure that the writes of properties may have caused, unless a
// directive accepts the failure.
func (p propertyRuns) noteUndecidedFailure(f *session.Failure) {
	if !p.options.Accepted.Accepts(accept.In(accept.Property, f.Method)) {
		p.ledger.undecided(f.Method + " fails only after earlier calls of properties. Either it has found a " +
			"defect, such as a stale cache, or those calls have damaged the state: let them drain only copies")
	}
}

// noteCausedByWrites adds a caveat for the first failure of each property that is put down to the writes of properties.
func (p propertyRuns) noteCausedByWrites(f *session.Failure) {
	l, key := p.ledger, defectKey{check: "excused", area: f.Method}
	l.update(func() {
		if !l.known[key] {
			l.known[key] = true
			l.caveats = append(l.caveats, "only after earlier calls of properties, "+narrator{p.runner}.failureText(f))
		}
	})
}

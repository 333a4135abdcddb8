package fsmcheck

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A property is a method of the user's that checks the machine's state. It may write to that state, since a WebAssembly
// module discards a query's changes. A native machine cannot undo them, least of all on disk. So a run that has called
// properties is never compared with another. And a property's failure counts only if it also fails as the only call of
// a property in its run, or if the earlier calls have only remembered values (property_writes.go).

// maxSeparateStates limits the states of a run in which each property gets a machine of its own. Each such call costs a
// replay of the run.
const maxSeparateStates = 24

// propertyCall is a call of properties at some point of a run.
type propertyCall struct {
	session.Properties
	// before is the position of the operation that the call precedes.
	before int
}

// propertyRuns repeats one list of operations with different calls of properties.
type propertyRuns struct {
	*runner
	ops check.Ops
	// calls has all points at which properties are due, in order.
	calls []propertyCall
	// run runs operations on a new machine.
	run func(check.Ops) *runResult
}

// withProperties runs operations with calls of properties, and returns the result that they would have if the
// properties' writes were discarded. That is the run of a failing property, or else a run without any property.
func (rn *runner) withProperties(ops check.Ops, calls check.PropertyCalls, run func(check.Ops) *runResult) *runResult {
	if calls == 0 || !rn.hasProperties() || rn.isAbandoned() {
		return run(ops)
	}
	p := propertyRuns{runner: rn, ops: ops, calls: propertyCallsIn(ops, calls, rn.machine), run: run}

	// Most properties only read, so one machine can serve all their calls. This run comes first, since it stops at a
	// broken state on which a later call may hang.
	shared := p.runAllCalls()
	wasAbandoned := rn.clearAbandoned() // unless a property's write has caused that, it recurs below
	reached := count[session.Properties](shared.ops[:min(shared.Done+1, len(shared.ops))])
	if !wasAbandoned && shared.failure.IsProperty() {
		if failed := p.verifyFailure(shared, reached-1); failed != nil {
			return failed
		}
	}

	// If the properties have changed nothing, they have all seen the true states. A change that a second clean run
	// shows too is nondeterminism, and no write.
	clean := run(ops)
	if rn.isAbandoned() {
		return clean
	}
	if !wasAbandoned && !shared.failure.IsProperty() {
		changes := p.changesBetween(clean, shared)
		if changes == nil || containsAll(p.changesBetween(clean, run(ops)), changes) {
			return clean
		}
	}

	// The properties seem to write, which may have hidden a failure.
	p.calls = slices.DeleteFunc(p.calls, func(o propertyCall) bool { return o.before > clean.Done })
	return cmp.Or(p.firstSeparateFailure(reached-1), clean)
}

// propertyCallsIn returns the points in a list of operations at which properties are due.
func propertyCallsIn(ops check.Ops, calls check.PropertyCalls, m protocol.Machine) (all []propertyCall) {
	for i, op := range ops {
		changesState := false
		switch op := op.(type) {
		case session.Apply:
			changesState = op.Method(m) == protocol.Apply || op.Method(m) == protocol.ApplyBatch
		case session.Restore:
			changesState = true
		case session.Restart:
			changesState = op.Restores
		case session.Capture:
			if calls == check.AtCaptures {
				all = append(all, propertyCall{before: i})
			}
			all = append(all, propertyCall{before: i, AtRest: true})
		}
		if changesState && calls == check.AfterEachCall {
			all = append(all, propertyCall{before: i + 1})
		}
	}
	return all
}

// opsWithCalls returns the first end operations, with the result of further inserted at each of the calls in at.
func (p propertyRuns) opsWithCalls(end int, at []propertyCall,
	further func(session.Properties) check.Ops) (ops check.Ops) {
	next := 0
	for _, o := range at {
		ops = append(append(ops, p.ops[next:o.before]...), further(o.Properties)...)
		next = o.before
	}
	return append(ops, p.ops[next:end]...)
}

// runAllCalls makes the run in which one machine gets all calls of properties.
func (p propertyRuns) runAllCalls() *runResult {
	return p.run(p.opsWithCalls(len(p.ops), p.calls, func(all session.Properties) check.Ops { return check.Ops{all} }))
}

// runOneCall makes the run that ends with its only call of a property.
func (p propertyRuns) runOneCall(o propertyCall) *runResult {
	return p.run(append(slices.Clone(p.ops[:o.before]), o.Properties))
}

// verifyFailure returns the run to report for a failure at the nth call of the run shared, which had all calls. It
// returns nil if the writes of earlier properties may have caused the failure.
func (p propertyRuns) verifyFailure(shared *runResult, n int) *runResult {
	failed := p.calls[n]
	failed.Name = shared.failure.Method
	if alone := p.runOneCall(failed); alone.failure.IsProperty() {
		return alone
	}

	// A failure that does not recur is nondeterminism and no effect of a write. Its confirmation deals with that.
	if !p.runAllCalls().failure.IsProperty() {
		return shared
	}

	switch policy.Classify(policy.Observation{Subject: policy.PropertyWrites, Facts: p.writesBefore(failed, n)}) {
	case policy.Violation:
		return shared
	case policy.Undecided:
		p.noteUndecidedFailure(shared.failure)
	default:
		p.noteCausedByWrites(shared.failure)
	}
	return nil
}

// firstSeparateFailure gives each call of a property a machine of its own, and returns the first run that fails, or
// nil. suspect is the position of a call that must be among them.
func (p propertyRuns) firstSeparateFailure(suspect int) *runResult {
	for _, call := range p.separateCalls(suspect) {
		if alone := p.runOneCall(call); alone.failure.IsProperty() || alone.failure.HasEnded() {
			return alone
		}
		if p.isAbandoned() {
			return nil
		}
	}
	p.ledger.caveat(fmt.Sprintf("a property seems to write, so each ran alone, in at most %d states of a log",
		maxSeparateStates))
	return nil
}

func containsAll(list, items []string) bool {
	return !slices.ContainsFunc(items, func(item string) bool { return !slices.Contains(list, item) })
}

// changesBetween names the places in which the run b differs from the run a, which has called no property. Fields that
// entries leave alone do not count: a property may keep counts or earlier values there.
func (p propertyRuns) changesBetween(a, b *runResult) (changes []string) {
	add := func(differs bool, respect string) {
		if differs {
			changes = ordered.Add(changes, respect)
		}
	}
	endsElsewhere := a.Done != b.Done-count[session.Properties](b.ops[:b.Done])
	add(endsElsewhere || (a.failure == nil) != (b.failure == nil), "its failure")
	for at, reply := range a.Replies {
		add(b.Replies[at].Value != nil && reply.Value.Sum != b.Replies[at].Value.Sum, repliesArea)
	}
	for i := range min(len(a.States), len(b.States)) {
		for _, place := range changedLocal(a.States[i], b.States[i]) {
			add(slices.Contains(p.localsChangedByApply, place), place)
		}
	}

	// The bytes of the snapshots count only if no image differs, since a harmless field would change them too.
	places := ordered.Add(p.changedPlaces(a.Cut, b.Cut), p.changedPlaces(a.End, b.End)...)
	if places == nil {
		add(!sameContents(a, b), bytesArea)
		return changes
	}
	ofEntries := ordered.Add(p.changedPlaces(p.emptyState.Image, a.Cut), p.changedPlaces(p.emptyState.Image, a.End)...)
	for _, place := range places {
		add(overlaps(ofEntries, place), place)
	}
	return changes
}

// separateCalls returns the calls that get a machine each, with one property in each call. It takes all calls at rest.
// Of the calls of invariants, it takes the suspect, the last, and evenly spaced others.
func (p propertyRuns) separateCalls(suspect int) (calls []propertyCall) {
	const reserved = 4 // the suspect, the last of the invariants, and the two at rest
	stride := 1 + (len(p.calls)-1)/(maxSeparateStates-reserved)

	for i, o := range p.calls {
		isLast := !slices.ContainsFunc(p.calls[i+1:], func(later propertyCall) bool { return !later.AtRest })
		names := p.machine.Invariants
		if o.AtRest {
			names = p.machine.AtRest
		} else if i != suspect && !isLast && i%stride != 0 {
			continue
		}
		for _, name := range names {
			o.Name = name
			calls = append(calls, o)
		}
	}
	return calls
}

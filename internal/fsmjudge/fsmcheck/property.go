package fsmcheck

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// A property may write, since a module discards its changes. A native machine cannot undo them, least of all on disk.
// So a run that has called properties is never compared, and a property must fail as the only one of its run,
// unless it only remembers values (property_memory.go).

// propertyCall is the call of one property at a position in result.occasions. The zero value is no call.
type propertyCall struct {
	occasion int
	name     string
}

// maxOccasions limits the states of a run in which each property gets a machine of its own. Each costs a replay.
const maxOccasions = 24

// rerun repeats one run with different calls of properties.
type rerun struct {
	how  settings
	play func(settings) *result
}

func (r rerun) withAll() *result  { return r.play(r.how) }
func (r rerun) withNone() *result { return r.withOnly(propertyCall{}) }

func (r rerun) withOnly(call propertyCall) *result {
	r.how.onlyProperty = &call
	return r.play(r.how)
}

func (r rerun) withWatch(w *writeWatch) *result {
	r.how.watch = w
	return r.play(r.how)
}

// withoutPropertyWrites returns the result that play would have if the writes of properties were discarded.
func (rn *runner) withoutPropertyWrites(how settings, play func(settings) *result) *result {
	callsProperties := (how.judgesProperties || how.judgesCaptures) && rn.hasProperties()
	if !callsProperties || rn.isOverdue() {
		return play(how)
	}
	runs := rerun{how, play}

	// Most properties only read, so one machine can serve all their calls. This run is first, since it stops at a
	// broken state on which a later call may hang.
	shared := runs.withAll()
	wasLost := rn.forgetLoss() // unless a write has caused it, it recurs below
	if !wasLost && shared.failsProperty() {
		if failed := rn.verifyPropertyFailure(runs, shared); failed != nil {
			return failed
		}
	}

	clean := runs.withNone()
	if rn.isOverdue() {
		return clean
	}
	if !wasLost && !shared.failsProperty() {
		changes := rn.changesBetween(clean, shared)
		if changes == nil || containsAll(rn.changesBetween(clean, runs.withNone()), changes) {
			return clean
		}
	}
	return cmp.Or(rn.failureAlone(runs, rn.separateCalls(clean.occasions, len(shared.occasions)-1)), clean)
}

// verifyPropertyFailure returns the run to report for a failure in shared, or nil if properties may have caused that.
func (rn *runner) verifyPropertyFailure(runs rerun, shared *result) *result {
	failed := propertyCall{len(shared.occasions) - 1, shared.failure.method}
	if alone := runs.withOnly(failed); alone.failsProperty() {
		return alone
	}
	if !runs.withAll().failsProperty() { // the cause is chance, not a write, and the confirmation deals with that
		return shared
	}

	switch rn.writesBefore(runs, failed) {
	case memory:
		return shared
	case damageOrMemory:
		rn.noteUnclear(shared.failure)
	case damage:
		rn.noteExcused(shared.failure)
	}
	return nil
}

// failureAlone gives each call a machine of its own, and returns the first run that fails, or nil.
func (rn *runner) failureAlone(runs rerun, calls []propertyCall) *result {
	for _, call := range calls {
		if alone := runs.withOnly(call); alone.failsProperty() || alone.hasEnded() {
			return alone
		}
		if rn.isOverdue() {
			return nil
		}
	}
	rn.ledger.caveat(fmt.Sprintf("a property seems to write, so each ran alone, in at most %d states of a log",
		maxOccasions))
	return nil
}

func (r *result) failsProperty() bool { return r.failure != nil && r.failure.isProperty() }

// hasEnded reports whether a call has crashed or hung.
func (r *result) hasEnded() bool { return r.failure != nil && r.failure.hasEnded }

func containsAll(list, items []string) bool {
	return !slices.ContainsFunc(items, func(item string) bool { return !slices.Contains(list, item) })
}

// changesBetween names the respects in which a run differs from the run a, which has called no property. Fields that
// entries leave alone do not count: a property may keep counts or earlier values there.
func (rn *runner) changesBetween(a, b *result) (changes []string) {
	add := func(differs bool, respect string) {
		if differs {
			changes = appendNew(changes, respect)
		}
	}
	add(len(a.occasions) != len(b.occasions) || (a.failure == nil) != (b.failure == nil), "its failure")
	for i := range a.answers {
		add(a.answers[i] != nil && b.answers[i] != nil && a.answers[i].Sum != b.answers[i].Sum, answersArea)
	}
	for i := range min(len(a.locals), len(b.locals)) {
		for _, place := range changedLocal(a.locals[i], b.locals[i]) {
			add(slices.Contains(rn.appliedLocal, place), place)
		}
	}

	places := appendNew(rn.changedPlaces(a.cut, b.cut), rn.changedPlaces(a.end, b.end)...)
	if places == nil {
		add(!sameContents(a.outcome, b.outcome), bytesArea)
		return changes
	}
	ofEntries := appendNew(rn.changedPlaces(rn.empty, a.cut), rn.changedPlaces(rn.empty, a.end)...)
	for _, place := range places {
		add(overlaps(ofEntries, place), place)
	}
	return changes
}

// separateCalls returns the calls that get a machine each. Of too many occasions, it takes evenly spaced ones, the last
// of each kind, and the suspect.
func (rn *runner) separateCalls(occasions []protocol.Op, suspect int) (calls []propertyCall) {
	const reserved = 4 // the suspect, the last of the invariants, and the two at rest
	stride := 1 + (len(occasions)-1)/(maxOccasions-reserved)

	for i, op := range occasions {
		isReserved := i == suspect || op == protocol.AtRest || !slices.Contains(occasions[i+1:], op)
		if !isReserved && i%stride != 0 {
			continue
		}
		for _, name := range rn.propertiesOf(op) {
			calls = append(calls, propertyCall{i, name})
		}
	}
	return calls
}

func (rn *runner) propertiesOf(op protocol.Op) []string {
	if op == protocol.AtRest {
		return rn.facts.AtRest
	}
	return rn.facts.Invariants
}

// judgeProperties calls the invariants or the properties at rest, if the run is to.
func (m *remote) judgeProperties(op protocol.Op) {
	if m.run.settings.judgesProperties {
		m.callProperties(op)
	}
}

func (m *remote) callProperties(op protocol.Op) {
	occasion := len(m.run.occasions)
	m.run.occasions = append(m.run.occasions, op)

	if w := m.run.settings.watch; w != nil {
		w.visit(m, op, occasion)
		return
	}

	if only := m.run.settings.onlyProperty; only == nil {
		m.callProperty(op, "")
	} else if only.name != "" && only.occasion == occasion {
		m.callProperty(op, only.name)
		endRun()
	}
}

// callProperty calls the property with a name, or all of a kind for "".
func (m *remote) callProperty(op protocol.Op, name string) {
	m.hasCalledProperty = true
	if out := m.call(protocol.Request{Op: op, Property: name}); out.Error != "" {
		panic(&failure{method: out.Property, text: out.Error})
	}
}

func endRun() { panic(&failure{text: "the run ends after its property"}) }

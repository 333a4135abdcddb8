package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
)

// A property that fails only after earlier calls has either damaged the state, as by draining a heap, or remembered a
// value, as to check that a revision never falls. Only the latter has found a defect.

// failsByMemory reports whether a call fails although the earlier ones can be repeated, and write no place that the
// machine itself does.
func (rn *runner) failsByMemory(failed propertyCall, how settings, play func(settings) *result) bool {
	if rn.program.IsAdapted { // in a module, no property can remember
		return false
	}

	properties := &writeWatch{last: failed, callsProperties: true}
	how.watch = properties
	run := play(how)
	if rn.forgetLoss() || !run.failsProperty() || len(run.occasions) != failed.occasion+1 {
		return false
	}
	if properties.places == nil { // they have written what no image has
		return !rn.survey.Store && !rn.survey.Files
	}

	entries := &writeWatch{last: failed}
	how.watch = entries
	play(how)
	return !slices.ContainsFunc(properties.places, func(place string) bool { return overlaps(entries.places, place) })
}

// noteExcused shows the first failure of each property that is put down to the writes of properties.
func (rn *runner) noteExcused(f *failure) {
	l, key := rn.ledger, "excused: "+f.method
	l.update(func() {
		if !l.known[key] {
			l.known[key] = true
			l.caveats = append(l.caveats, "only after earlier calls of properties, "+rn.failureText(f))
		}
	})
}

// writeWatch collects the places that the properties of a run write, or else those that a run without them does.
type writeWatch struct {
	// last ends the run.
	last            propertyCall
	callsProperties bool
	places          []string
}

// visit replaces the calls of properties at an occasion.
func (w *writeWatch) visit(m *remote, op protocol.Op, occasion int) {
	isLast := occasion == w.last.occasion
	switch {
	case !w.callsProperties:
		w.places = appendNew(w.places, m.changesSince(m.runner.empty, m.runner.emptyLocal)...)
	case isLast:
		m.callProperty(op, w.last.name)
	default:
		before := m.readState()
		m.callProperty(op, "")
		w.places = appendNew(w.places, m.changesSince(before, m.run.lastLocal())...)
		m.callProperty(op, "") // no entry is to blame if this fails
	}
	if isLast {
		endRun()
	}
}

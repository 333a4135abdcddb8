package fsmcheck

import (
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/fsmcheck/image"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
)

// A property that fails only after earlier calls has either damaged the state, as by draining a heap, or remembered a
// value, as to check that a revision never falls. Only the latter has found a defect.

// failsByMemory reports whether a call fails although the earlier ones can be repeated, and write no place that the
// machine itself does.
func (rn *runner) failsByMemory(failed propertyCall, how settings, play func(settings) *result) bool {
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
		w.addChanges(m, m.runner.empty, m.runner.emptyLocal)
	case isLast:
		m.callProperty(op, w.last.name)
	default:
		before := m.readState()
		m.callProperty(op, "")
		w.addChanges(m, before, m.run.local)
		m.callProperty(op, "") // no entry is to blame if this fails
	}
	if isLast {
		endRun()
	}
}

// addChanges adds the places in which the machine differs from an earlier state and its result.local.
func (w *writeWatch) addChanges(m *remote, before *image.Image, local map[string]uint64) {
	w.places = appendNew(w.places, m.runner.changedPlaces(before, m.readState())...)
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(local)), maps.Keys(m.run.local)) {
		if local[name] != m.run.local[name] {
			w.places = appendNew(w.places, "local "+name)
		}
	}
}

// changedPlaces returns the paths without keys at which two states differ, unless one is nil.
func (rn *runner) changedPlaces(a, b *image.Image) (places []string) {
	if a == nil || b == nil {
		return nil
	}
	for _, d := range image.Distinct(a, b) {
		if !rn.own.has(d) {
			places = appendNew(places, d.Kind)
		}
	}
	return places
}

// overlaps reports whether a place is one of some others, lies in one, or holds one.
func overlaps(others []string, place string) bool {
	liesIn := func(inner, outer string) bool {
		return strings.HasPrefix(inner+".", outer+".") || strings.HasPrefix(inner, outer+"[")
	}
	return slices.ContainsFunc(others, func(other string) bool { return liesIn(place, other) || liesIn(other, place) })
}

package fsmcheck

import (
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// A property that fails only after earlier calls has either damaged the state, as by draining a heap, or remembered a
// value, as to check that a revision never falls. Only the latter has found a defect.

// writeKind says what the earlier calls of properties have done to make one fail.
type writeKind int

const (
	// damage cannot be repeated, only empties the machine's state, or would be discarded by its module.
	damage writeKind = iota
	// memory lies in places that the machine itself does not write.
	memory
	// damageOrMemory is any other write.
	damageOrMemory
)

// writesBefore classifies the writes that a call needs in order to fail.
func (rn *runner) writesBefore(runs rerun, failed propertyCall) writeKind {
	if rn.program.IsAdapted {
		return damage
	}

	properties := &writeWatch{last: failed, callsProperties: true}
	run := runs.withWatch(properties)
	isRepeatable := run.failsProperty() && len(run.occasions) == failed.occasion+1
	if rn.forgetLoss() || !isRepeatable {
		return damage
	}
	if properties.places == nil { // they have written what no image has
		return damageOrMemory
	}

	entries := &writeWatch{last: failed}
	runs.withWatch(entries)
	writesState := anyOverlaps(entries.places, properties.places)
	switch {
	case writesState && !properties.leavesValues:
		return damage
	case writesState || hasUnreadStorage(&rn.survey):
		return damageOrMemory
	}
	return memory
}

// hasUnreadStorage reports whether a machine has data on disk that no image shows. Files beside a database are taken
// for its own, as those of pebble are.
func hasUnreadStorage(s *image.Survey) bool { return s.Store || s.Files && !s.Database }

// noteUnclear makes the search undecided for a failure after damageOrMemory, unless that is accepted.
func (rn *runner) noteUnclear(f *failure) {
	if !rn.ledger.options.Accepted.Accepts(accept.In(accept.Property, f.method)) {
		rn.ledger.undecided(f.method + " fails only after earlier calls of properties. Either it has found a " +
			"defect, such as a stale cache, or those calls have damaged the state: let them drain only copies")
	}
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
	// leavesValues is set if properties have left a written place unlike that of a new machine. A drain does not.
	leavesValues bool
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
		written := m.changesSince(before, m.run.lastLocal())
		w.places = appendNew(w.places, written...)
		w.leavesValues = w.leavesValues || anyOverlaps(written, m.changesSince(m.runner.empty, m.runner.emptyLocal))
		m.callProperty(op, "") // no entry is to blame if this fails
	}
	if isLast {
		endRun()
	}
}

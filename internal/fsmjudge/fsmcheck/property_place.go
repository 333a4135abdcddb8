package fsmcheck

import (
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
)

// localSums has a hash for each local field that is not zero. No image has those fields.
type localSums map[string]uint64

func (r *result) lastLocal() localSums {
	if len(r.locals) == 0 {
		return nil
	}
	return r.locals[len(r.locals)-1]
}

// noteLocal records the local fields of a state that was just read.
func (m *remote) noteLocal(local localSums) {
	m.run.locals = append(m.run.locals, local)

	// Restore does not count, since it has to reset what a property remembers.
	onlyEntriesWrote := !m.isRestored && !m.hasCalledProperty
	if rn := m.runner; onlyEntriesWrote && rn.empty != nil {
		rn.appliedLocal = appendNew(rn.appliedLocal, changedLocal(rn.emptyLocal, local)...)
	}
}

// changesSince returns the places in which the machine differs from an earlier state.
func (m *remote) changesSince(state *image.Image, local localSums) []string {
	places := m.runner.changedPlaces(state, m.readState())
	return append(places, changedLocal(local, m.run.lastLocal())...)
}

// changedLocal is like changedPlaces for local fields.
func changedLocal(a, b localSums) (places []string) {
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)) {
		if a[name] != b[name] {
			places = appendNew(places, "local "+name)
		}
	}
	return places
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

func anyOverlaps(a, b []string) bool {
	return slices.ContainsFunc(a, func(place string) bool { return overlaps(b, place) })
}

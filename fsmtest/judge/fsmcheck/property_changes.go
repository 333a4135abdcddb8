package fsmcheck

import (
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// These functions find the places that have changed between two states of a machine, to tell whether a property writes
// (property.go). They include local fields, which a //lockstep:local directive keeps out of a state's image, and of
// which only hashes are known.

// localSums returns a hash for each local field that is not zero.
func localSums(s session.State) map[string]uint64 {
	sums := map[string]uint64{}
	for _, survey := range s.Surveys {
		for name, sum := range survey.MarkedSums {
			sums[name] += sum
		}
	}
	return sums
}

// localSum returns one hash for the local fields at the end of a run.
func (r *runResult) localSum() (sum uint64) {
	for _, survey := range r.lastState().Surveys {
		sum = image.Mix(sum, survey.MarkedSum)
	}
	return sum
}

func (r *runResult) lastState() session.State {
	if len(r.States) == 0 {
		return session.State{}
	}
	return r.States[len(r.States)-1]
}

// changes returns the places in which two states differ, including local fields.
func (p propertyRuns) changes(a, b session.State) []string {
	return append(p.changedPlaces(a.Image, b.Image), changedLocal(a, b)...)
}

// changedLocal returns the local fields that differ between two states.
func changedLocal(before, after session.State) (places []string) {
	a, b := localSums(before), localSums(after)
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)) {
		if a[name] != b[name] {
			places = ordered.Add(places, "local "+name)
		}
	}
	return places
}

// changedPlaces returns the paths, without keys, at which two images differ in more than noise. It returns nil if
// either image is nil.
func (p propertyRuns) changedPlaces(a, b *image.Image) (places []string) {
	if a == nil || b == nil {
		return nil
	}
	for _, d := range image.Distinct(a, b) {
		if !p.noise.has(d) {
			places = ordered.Add(places, d.Kind)
		}
	}
	return places
}

// overlaps reports whether a place equals one of the others, lies inside one, or contains one.
func overlaps(others []string, place string) bool {
	return slices.ContainsFunc(others, func(other string) bool { return areNested(place, other) })
}

func anyOverlaps(a, b []string) bool {
	return slices.ContainsFunc(a, func(place string) bool { return overlaps(b, place) })
}

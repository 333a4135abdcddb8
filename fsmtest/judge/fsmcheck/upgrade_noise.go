package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// imageKey names an image that an exchange has compared. The images of a group have the same types.
type imageKey struct {
	group, role string
	side        int
}

// The roles of the comparisons in an exchange.
const (
	ownRole, upgradeRole, laterRole = "own", "upgrade", "later"
	rollbackRole, roundTripRole     = "rollback", "round trip"
)

// isMigrated reports whether the image follows from the new version's Restore of an old snapshot.
func (o imageKey) isMigrated() bool {
	if o.side == 0 {
		return o.role == upgradeRole || o.role == laterRole
	}
	return o.role == roundTripRole
}

// noisyPlace is a Kind in the images of a group. Rows whose values vary can still be missed, so that is another place.
type noisyPlace struct {
	group, kind string
	isAbsent    bool
}

func placeOf(group string, d image.Difference) noisyPlace {
	return noisyPlace{group: group, kind: d.Kind, isAbsent: (d.Before == nil) != (d.After == nil)}
}

func (x *upgradeTrial) observe(group, role string, sides ...*image.Image) {
	for i, m := range sides {
		x.observed[imageKey{group, role, i}] = m
	}
}

// differences returns those between two images that are no noise.
func (x *upgradeTrial) differences(group, role string, a, b *image.Image) []image.Difference {
	x.observe(group, role, a, b)
	return slices.DeleteFunc(image.Distinct(a, b), func(d image.Difference) bool { return x.isNoise(group, d) })
}

// isNoise reports whether a version differs from itself at the place of d. The verdict then names that.
func (p *versionPair) isNoise(group string, d image.Difference) bool {
	if !p.noise[placeOf(group, d)] {
		return false
	}

	place := "replies"
	if group == p.old.name || group == p.new.name {
		place = areaOf(d)
	} else if group == bytesArea {
		place = bytesArea
	}
	p.search.update(func() { p.search.noisyAreas = ordered.Add(p.search.noisyAreas, place) })
	return true
}

// noteVariations adds the variations of the sources that a run has read. Both versions read one clock, but the same random
// numbers or map order only if they make the same calls.
func (x *upgradeTrial) noteVariations(run *runResult) {
	for _, in := range []session.Phase{session.InApply, session.InSnapshots} {
		for _, source := range sourcesOf(run.Sites[in]) {
			for variant := 1; variant <= 2 && (source == protocol.MapOrder || source == protocol.Random); variant++ {
				varied := session.Environment{Phase: in, Variation: protocol.Variation{Source: source, Variant: variant}}
				x.variations = ordered.Add(x.variations, settings{Environment: varied})
			}
		}
	}
}

// isOnlyNoise reports whether m lies where a version differs from itself. That is no fault of the upgrade.
func (p *versionPair) isOnlyNoise(m *mismatch) bool {
	if m.failureText != "" {
		return false
	}
	p.learnNoise(m)
	return len(p.noise) > 0 && p.repeat(m, m.script) == nil
}

// learnNoise adds the places that differ if the script of m runs in other processes, or with a varied source.
func (p *versionPair) learnNoise(m *mismatch) {
	base := p.runTrialFor(m, m.script, settings{})
	p.old.host.Stop()
	p.new.host.Stop()

	var found []noisyPlace
	for _, how := range append([]settings{{}}, base.variations...) {
		p.clearAbandoned()
		found = append(found, base.variesIn(p.runTrialFor(m, m.script, how))...)
	}
	p.clearAbandoned()

	// If each version's test files have generated another key, whatever follows from it differs between the versions.
	if p.old.search.fixtures.MayDiffer(p.new.search.fixtures) {
		found = append(found, base.variesIn(p.runTrialWithOtherFixtures(m))...)
		p.clearAbandoned()
	}

	for _, place := range found {
		p.noise[place] = true
	}
}

// runTrialWithOtherFixtures runs the script of m in processes whose test files get other random numbers and clocks.
func (p *versionPair) runTrialWithOtherFixtures(m *mismatch) *upgradeTrial {
	for _, v := range p.both() {
		v.host.Stop()
		v.host.VariesFixtures = true
		defer func() {
			v.host.Stop()
			v.host.VariesFixtures = v.search.fixtures.Varies
		}()
	}
	return p.runTrialFor(m, m.script, settings{})
}

// variesIn returns the places in which another run of the same script differs.
func (x *upgradeTrial) variesIn(twin *upgradeTrial) (places []noisyPlace) {
	varies := func(at imageKey) []image.Difference {
		if x.observed[at] == nil || twin.observed[at] == nil {
			return nil
		}
		return image.Distinct(x.observed[at], twin.observed[at])
	}

	// A migration that varies although the old state does not is a defect, which no other search would meet.
	isOldStable := len(slices.DeleteFunc(varies(imageKey{group: x.old.name, role: ownRole}), x.old.noise.has)) == 0
	for at := range x.observed {
		if at.isMigrated() && isOldStable {
			continue
		}
		for _, d := range varies(at) {
			places = append(places, placeOf(at.group, d))
		}
	}
	return places
}

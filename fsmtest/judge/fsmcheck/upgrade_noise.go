package fsmcheck

import (
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A nondeterministic machine differs from itself, and so also from its other version. That is no defect of the upgrade,
// and the search of a single version reports it. So before a mismatch is reported, its trial is repeated in other
// processes, and with other random numbers and map orders. A place that differs between those repetitions is noise, and
// is not compared in the current log.

// imageKey names an image (a copy of a state or a reply) that a trial has compared, so that a repeated trial can find
// its counterpart.
type imageKey struct {
	// group is the same for images with the same types: the states of one version, or the replies to one entry.
	group string
	// role names the comparison.
	role string
	// side is 0 for the comparison's first image, and 1 for its second.
	side int
}

// These are the values of imageKey.role.
const (
	// ownRole is the state of a version that has had only its own data.
	ownRole = "own"
	// upgradeRole compares the new version after an old snapshot, and after its own.
	upgradeRole = "upgrade"
	// laterRole compares two machines after the entries that follow the upgrade.
	laterRole = "later"
	// rollbackRole compares the old version after its own snapshot, and after the new version's.
	rollbackRole = "rollback"
	// roundTripRole compares the old version after its own snapshot, and after the new version has restored and saved
	// that.
	roundTripRole = "round trip"
)

// isMigrated reports whether the image follows from the new version's Restore of an old snapshot.
func (o imageKey) isMigrated() bool {
	if o.side == 0 {
		return o.role == upgradeRole || o.role == laterRole
	}
	return o.role == roundTripRole
}

// noisyPlace is a place in the images of a group at which a version differs from itself.
type noisyPlace struct {
	group string
	// kind is the path without keys, as in image.Difference.Kind.
	kind string
	// isAbsent is set if only one side has a value. That is a separate place, so that a lost row is still found in a
	// table whose values vary.
	isAbsent bool
}

func placeOf(group string, d image.Difference) noisyPlace {
	return noisyPlace{group: group, kind: d.Kind, isAbsent: (d.Before == nil) != (d.After == nil)}
}

// observe records the images of a comparison for learnNoise.
func (x *upgradeTrial) observe(group, role string, sides ...*image.Image) {
	for i, m := range sides {
		x.observed[imageKey{group, role, i}] = m
	}
}

// differences records two images, and returns their differences outside of noise.
func (x *upgradeTrial) differences(group, role string, a, b *image.Image) []image.Difference {
	x.observe(group, role, a, b)
	return slices.DeleteFunc(image.Distinct(a, b), func(d image.Difference) bool { return x.isNoise(group, d) })
}

// isNoise reports whether a version differs from itself at the place of d. If so, it notes the place for the verdict.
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

// noteVariations adds settings that vary the random numbers and map orders which a run has read. Both versions get the
// same random numbers and map orders only if they make the same calls. The clock needs no variation, since it is the
// same for both.
func (x *upgradeTrial) noteVariations(run *runResult) {
	for _, in := range []session.Phase{session.InApply, session.InSnapshots} {
		for _, source := range sourcesOf(run.Sites[in]) {
			for variant := 1; variant <= 2 && (source == protocol.MapOrder || source == protocol.Random); variant++ {
				varied := session.Environment{Phase: in,
					Variation: protocol.Variation{Source: source, Variant: variant}}
				x.variations = ordered.Add(x.variations, settings{Environment: varied})
			}
		}
	}
}

// isOnlyNoise reports whether m vanishes once the places where a version differs from itself are ignored.
func (p *versionPair) isOnlyNoise(m *mismatch) bool {
	if m.failureText != "" {
		return false
	}
	p.learnNoise(m)
	return len(p.noise) > 0 && p.repeat(m, m.script) == nil
}

// learnNoise adds to p.noise the places that differ if the script of m runs in other processes, or with other random
// numbers or map orders.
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

	// The test files of the two versions may have generated different values, such as keys. Whatever follows from those
	// differs between the versions too.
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

// variesIn returns the places in which twin, a repetition of the trial, differs from x.
func (x *upgradeTrial) variesIn(twin *upgradeTrial) (places []noisyPlace) {
	varies := func(at imageKey) []image.Difference {
		if x.observed[at] == nil || twin.observed[at] == nil {
			return nil
		}
		return image.Distinct(x.observed[at], twin.observed[at])
	}

	// If the old state is stable and its migrated form varies, the migration is nondeterministic. That is a defect of
	// the upgrade which no other search would find, so it must not become noise.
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

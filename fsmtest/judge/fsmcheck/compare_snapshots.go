package fsmcheck

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
)

// Both runs of a check, the base run and the other run, end with a snapshot. The bytes of those snapshots may differ
// for harmless reasons, such as map order or a timestamp. So the judge restores both, and compares the images (copies)
// of the restored states. It falls back on the bytes only for state that no image shows, such as plain files.

// lengthSlack is the number of bytes by which a number or a time in a header may change the length of a snapshot.
const lengthSlack = 8

// compareSnapshots compares the final snapshots of two runs: by the states that they restore, and by their bytes if the
// machine has state that cannot be read.
func (c *comparison) compareSnapshots() {
	a, b := c.base.Final, c.other.Final

	// After a fault, the machine refuses a snapshot as an empty machine does, so it has lost everything. Nothing else
	// would report that, since differences in memory do not count after a fault.
	if a != nil && c.other.emptyStateError != nil && c.check.Plan != nil {
		c.addFailure(c.other.emptyStateError, nil)
	}
	if a == nil || b == nil || bytes.Equal(a, b) {
		return
	}

	// Both snapshots must be restored in one process, since each process may lay the state out by its own hash seed.
	if c.check.Other.OtherInit || c.check.Plan != nil {
		defer func(was bool) { c.isolated = was }(c.isolated)
		c.isolated = c.search.needsIsolation.Load()
		clear(c.restoreCache)
	}

	x, y := c.restoreAndSaveOnce(a), c.restoreAndSaveOnce(b)
	for _, run := range []*runResult{y, x} {
		if !run.isComplete() {
			c.addFailure(run.failure, run)
			return
		}
	}

	if differences := image.Distinct(x.End, y.End); len(differences) > 0 {
		// Restore may store its own time or the like. A second Restore of the same snapshot shows those places.
		var varies noise
		varies.learn(x.End, c.restoreAndSave(a).End)
		for _, d := range differences {
			if !varies.has(d) && !c.isOrderOfPersist(d) {
				c.add(policy.Output, inRestoredState, areaOf(d), d)
			}
		}
	}

	if !slices.ContainsFunc(c.found, isViolation) && c.bytesShowState() && c.bytesDiffer() {
		f := c.add(policy.Output, inSnapshotBytes, bytesArea, image.Difference{Path: bytesArea,
			Before: image.NewLeaf(image.Quoted, string(a), false),
			After:  image.NewLeaf(image.Quoted, string(b), false)})
		f.suspects = append(c.provisionalFindings(), f.suspects...)
	}
}

// isOrderOfPersist reports whether d is only the order of a restored list, and that order also changes if Persist
// iterates over a map in another order. Snapshots then do not preserve the order, so d is at most a difference in
// memory.
func (c *comparison) isOrderOfPersist(d image.Difference) bool {
	readsMaps := slices.Contains(sourcesOf(c.base.Sites[session.InSnapshots]), protocol.MapOrder)
	if d.Stored || !d.Change().IsOrder || !readsMaps || c.check.Retries > 0 {
		return false
	}
	if slices.Contains(c.orderedByPersist, d.Kind) {
		return true
	}

	restoredWith := func(order protocol.Variation) *image.Image {
		how := session.Environment{Phase: session.InSnapshots, Variation: order}
		if saved := c.play(c.script, check.Uninterrupted.In(how)).Final; saved != nil {
			return c.restoreAndSaveOnce(saved).End
		}
		return nil
	}
	plain := restoredWith(protocol.Variation{})
	differs := func(order protocol.Variation) bool {
		isSame := func(other image.Difference) bool { return other.Kind == d.Kind && other.Change().IsOrder }
		return slices.ContainsFunc(image.Distinct(plain, restoredWith(order)), isSame)
	}

	// The second condition rules out an order that goroutines decide in Apply, which differs without any variation too.
	for variant := 1; variant <= protocol.MapOrder.Variants(); variant++ {
		if differs(protocol.Variation{Source: protocol.MapOrder, Variant: variant}) && !differs(protocol.Variation{}) {
			c.orderedByPersist = append(c.orderedByPersist, d.Kind)
			return true
		}
	}
	return false
}

// bytesShowState reports whether a difference in the bytes of the snapshots can only come from state that no image
// holds. It errs towards a pass: it is false if there is any other possible cause, such as a local field that snapshots
// save.
func (c *comparison) bytesShowState() bool {
	// A field that differs in memory, such as a counter, may explain the bytes. But it must not do so if rows of
	// goleveldb differ too: those rows only warn, so only the bytes can make them a violation.
	suspectsExplain := len(c.suspects) > 0 && len(c.provisionalFindings()) == 0

	switch {
	case !c.hasUnreadState(), c.check.Other.Phase == session.InConstructor, c.check.Other.OtherInit:
		return false // a header may name its writer
	case c.check.Other.Phase == session.InSnapshots && c.check.Site.Source == protocol.MapOrder:
		return false // a restored table may keep the varied map order
	case c.survey.Database && !c.check.SharesHistory: // a copied database file has other pages and versions
		return false
	case c.savesMemory() && c.check.Other.Variation.Source == protocol.TimeZone: // times encode their offsets
		return false
	case c.memoryDiffers, suspectsExplain, c.base.localSum() != c.other.localSum():
		c.ledger.caveat("some snapshots were not compared by their bytes, since local values differed too")
		return false
	}
	return true
}

// bytesDiffer reports whether the snapshots of the two runs are clearly further apart than those of equal machines.
// An encoder may follow the order of a map, and a header may have a time, so the base runs again to measure that.
func (c *comparison) bytesDiffer() bool {
	base, other := c.base, c.other
	if c.check.Name == check.Again.Name {
		return c.variesAfterRestore()
	}

	// spread is the greatest histogram.distance between the snapshots of equal runs. isCanonical stays true if equal
	// states have equal bytes, whatever the map order.
	origin := histogramOf(base.Final)
	var spread [2]int
	isCanonical := len(c.survey.Layouts) == 0
	for variant := range 3 {
		how := c.check.Base
		if variant > 0 {
			how = how.In(session.Environment{View: how.View, Phase: session.InSnapshots,
				Variation: protocol.Variation{Source: protocol.MapOrder, Variant: variant}})
		}

		again := c.play(c.script, how)
		if again.Final == nil {
			return false
		}
		h := histogramOf(again.Final)
		d := origin.distance(&h)
		spread = [2]int{max(spread[0], d[0]), max(spread[1], d[1])}
		isCanonical = isCanonical && bytes.Equal(base.Final, again.Final)
	}

	// Restore may also change how memory is encoded, as from nil to empty. If snapshots hold memory, only a length that
	// differs by more than 1/share counts.
	const share = 20
	h := histogramOf(other.Final)
	d := origin.distance(&h)
	switch {
	case c.savesMemory() && !c.check.SharesHistory && c.check.Site.Source != protocol.MapOrder:
		return d[1] > 2*spread[1]+lengthSlack+len(base.Final)/share
	case isCanonical:
		return true
	}
	return d[0] > 2*spread[0] || d[1] > 2*spread[1]+lengthSlack
}

// variesAfterRestore reports whether two identical runs have snapshots with different contents, and each snapshot keeps
// its contents when it is restored and saved again. That shows a difference in the state: a nonce or a time in a header
// would not be kept.
func (c *comparison) variesAfterRestore() bool {
	base, other := c.base, c.other
	x, y := c.restoreAndSaveOnce(base.Final), c.restoreAndSaveOnce(other.Final)
	if !sameContents(base, other) && sameContents(base, x) && sameContents(other, y) {
		return true
	}
	c.ledger.caveat("snapshots of equal machines differ, which limits what they show of files and other stores")
	return false
}

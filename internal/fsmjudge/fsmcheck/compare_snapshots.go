package fsmcheck

import (
	"bytes"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// lengthSlack is the number of bytes by which a number or a time in a header may change the length of a snapshot.
const lengthSlack = 8

// compareSnapshots compares the final snapshots of two runs: by the states that they restore, and by their bytes if the
// machine has state that cannot be read.
func (c *comparison) compareSnapshots() {
	a, b := c.template.base.saved(), c.template.other.saved()
	if a == nil || b == nil || bytes.Equal(a, b) {
		return
	}

	x, y := c.resaveOnce(a), c.resaveOnce(b)
	for _, run := range []*result{y, x} {
		if !run.isComplete() {
			c.addFailure(run.failure).denied = run.deniedEver
			return
		}
	}
	if differences := image.Distinct(x.end, y.end); len(differences) > 0 {
		// Restore may note its own time or the like.
		var varies ownValues
		varies.learn(x.end, c.resave(a, settings{}).end)
		for _, d := range differences {
			if !varies.has(d) {
				c.add(inSnapshot, violation, areaOf(d), d)
			}
		}
	}

	if !slices.ContainsFunc(c.found, isViolation) && c.bytesShowState() && c.bytesDiffer() {
		c.add(unseen, violation, bytesArea, image.Difference{Path: bytesArea,
			Before: image.NewLeaf(image.Quoted, string(a), false), After: image.NewLeaf(image.Quoted, string(b), false)})
	}
}

// hasUnreadState reports whether the entries may have changed something that no image holds.
func (rn *runner) hasUnreadState() bool {
	return rn.survey.Files || rn.survey.Store || !rn.changesMemory
}

// savesMemory reports whether snapshots may hold memory, whose encoding can differ although its image does not.
func (rn *runner) savesMemory() bool {
	return rn.changesMemory || !rn.survey.Files && !rn.survey.Store
}

// bytesShowState reports whether a difference in the bytes of the snapshots can only come from state that no image
// holds. It errs towards a pass: any other possible cause, such as a local field that snapshots save, rules that out.
func (c *comparison) bytesShowState() bool {
	t := c.template.trial
	switch {
	case !c.hasUnreadState(), t.otherSettings.phase == inConstructor: // a header may name its writer
		return false
	case t.otherSettings.phase == inSnapshots && t.site.Source == protocol.MapOrder: // a table may keep that order
		return false
	case c.survey.Database && !t.sharesHistory: // a copy of its file has other pages and versions
		return false
	case c.savesMemory() && t.otherSettings.variation.Source == protocol.TimeZone: // an offset is no difference
		return false
	case c.memoryDiffers, c.template.base.marked != c.template.other.marked:
		c.ledger.caveat("some snapshots were not compared by their bytes, since local values differed too")
		return false
	}
	return true
}

// bytesDiffer reports whether the snapshots of the two runs are clearly further apart than those of equal machines.
// An encoder may follow the order of a map, and a header may have a time, so the base runs again to measure that.
func (c *comparison) bytesDiffer() bool {
	t, s := c.template.trial, c.template.script
	base, other := c.template.base, c.template.other
	if t.name == repeatCheck.name {
		return c.variesAfterRestore()
	}

	origin := histogramOf(base.finalSnapshot)
	var spread [2]int
	isCanonical := len(c.survey.Layouts) == 0
	for variant := range 3 {
		how := t.baseSide()
		if variant > 0 {
			how.phase, how.variation = inSnapshots, protocol.Variation{Source: protocol.MapOrder, Variant: variant}
		}

		again := c.play(s, how)
		if again.saved() == nil {
			return false
		}
		h := histogramOf(again.finalSnapshot)
		d := origin.distance(&h)
		spread = [2]int{max(spread[0], d[0]), max(spread[1], d[1])}
		isCanonical = isCanonical && bytes.Equal(base.finalSnapshot, again.finalSnapshot)
	}

	// Restore may also change how memory is encoded, as from nil to empty. Then only a clearly other length counts.
	const share = 20
	h := histogramOf(other.finalSnapshot)
	d := origin.distance(&h)
	switch {
	case c.savesMemory() && !t.sharesHistory && t.site.Source != protocol.MapOrder:
		return d[1] > 2*spread[1]+lengthSlack+len(base.finalSnapshot)/share
	case isCanonical:
		return true
	}
	return d[0] > 2*spread[0] || d[1] > 2*spread[1]+lengthSlack
}

// variesAfterRestore reports whether Restore keeps the difference between the snapshots of two equally treated
// machines. A nonce or a time in a header is not kept.
func (c *comparison) variesAfterRestore() bool {
	base, other := c.template.base, c.template.other
	x, y := c.resaveOnce(base.finalSnapshot), c.resaveOnce(other.finalSnapshot)
	if !sameContents(base.outcome, other.outcome) && sameContents(base.outcome, x.outcome) &&
		sameContents(other.outcome, y.outcome) {
		return true
	}
	c.ledger.caveat("snapshots of equal machines differ, which limits what they show of files and other stores")
	return false
}

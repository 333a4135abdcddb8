package gostate

import (
	"cmp"
	"slices"
)

// This file compares how two states share objects. States with equal values still differ if two paths lead to one
// object in the first, and to two copies in the second: a later write would change both paths in only one state.
//
// A comparison therefore records a pairing for each two ranges of memory that it finds at the same path. Pairings that
// overlap in one state must overlap in the same way in the other. That covers pointers, maps, channels, pointers into
// structs and arrays, and slices of one array.

// extent is the memory of a variable that a program can reach in several ways, and change.
type extent struct{ at, size, typeAt uint32 }

func extentOf(t *goType, at, size uint64) extent {
	return extent{at: uint32(at), size: uint32(size), typeAt: uint32(t.at)}
}

// pairing says that two extents correspond.
type pairing struct {
	// at has the extent's address in the first state, and in the second.
	at [2]uint32
	// size is the size of the smaller extent, in bytes.
	size uint32
	// typeAt is the address of the extent's type in the first state.
	typeAt uint32
	// number counts the pairings of a comparison, from 1.
	number uint32
	// hook is the number of the enclosing value that an upgrade saves through a hook (a marshaler), or 0.
	hook uint32
	// accepted is set if a //lockstep:drop names that hook.
	accepted bool
}

// conflict is two pairings that overlap in one state, but not in the same way in the other.
type conflict struct {
	// first and second are the numbers of the pairings, in ascending order.
	first, second uint32
	// split is set if the pairings overlap in the first state, so that a shared object has become two.
	split bool
	// accepted is set if either pairing is accepted.
	accepted bool
}

// pair notes that two extents correspond at the current path.
func (c *comparison) pair(before, after extent) {
	// Outside an upgrade, sharing is compared only if no value differs: once a program has moved its pointers, any
	// change would also appear as a change in sharing.
	useless := !c.upgrade && c.found > 0
	if before.size == 0 || after.size == 0 || c.scope.ignoresSharing || useless {
		return
	}

	c.paired++
	if c.paths != nil {
		if _, wanted := c.paths[c.paired]; wanted {
			c.paths[c.paired] = pathTexts{path: textOfPath(c.path), field: c.fieldText()}
		}
		return
	}
	c.pairings = append(c.pairings, pairing{at: [2]uint32{before.at, after.at}, size: min(before.size, after.size),
		typeAt: before.typeAt, number: c.paired, hook: c.scope.hook, accepted: c.scope.accepted})
}

// conflictFinder finds the conflicts among the pairings of a finished comparison.
type conflictFinder struct {
	// types and declared belong to the first state.
	types    *typeReader
	declared *declarationReader
	// sameLayout is set if both states are of one module. Another module may lay out its structs differently, so there
	// two pairings overlap only if they have the same address and type.
	sameLayout bool
	pairings   []pairing
}

// conflicts returns the differences in sharing that are losses, and those that the program has accepted.
func (f *conflictFinder) conflicts() (lost, accepted []conflict) {
	// The losses are found without the accepted pairings, one of which could hide a conflict between two others.
	isAccepted := func(p pairing) bool { return p.accepted }
	if slices.ContainsFunc(f.pairings, isAccepted) {
		accepted = slices.DeleteFunc(f.allConflicts(), func(k conflict) bool { return !k.accepted })
		f.pairings = slices.DeleteFunc(f.pairings, isAccepted)
	}
	return f.allConflicts(), accepted
}

// allConflicts returns the conflicts among the pairings, in the order of the comparison. Each pairing is the second of
// at most one conflict.
func (f *conflictFinder) allConflicts() (found []conflict) {
	for side := range 2 {
		found = append(found, f.conflictsOn(side)...)
	}
	slices.SortFunc(found, func(x, y conflict) int {
		return cmp.Or(cmp.Compare(x.second, y.second), cmp.Compare(x.first, y.first))
	})
	return slices.CompactFunc(found, func(x, y conflict) bool { return x.second == y.second })
}

// conflictsOn returns the conflicts between pairings that overlap in the given state: 0 for the first, 1 for the
// second.
func (f *conflictFinder) conflictsOn(side int) (found []conflict) {
	typeOf := func(p pairing) uint32 {
		if f.sameLayout {
			return 0
		}
		return p.typeAt
	}
	slices.SortFunc(f.pairings, func(x, y pairing) int {
		return cmp.Or(cmp.Compare(x.at[side], y.at[side]), cmp.Compare(typeOf(x), typeOf(y)),
			cmp.Compare(x.number, y.number))
	})

	// This is a sweep by address. Two overlapping pairings agree if both have moved by the same distance.
	end := func(p pairing) uint64 { return uint64(p.at[side]) + uint64(p.size) }
	var widest pairing // the pairing so far that ends last
	for _, p := range f.pairings {
		overlaps := uint64(p.at[side]) < end(widest)
		if !f.sameLayout {
			overlaps = p.at[side] == widest.at[side] && p.typeAt == widest.typeAt
		}
		sameShift := p.at[1]-p.at[0] == widest.at[1]-widest.at[0]
		if overlaps && !sameShift && !f.hooksMaySplit(p, widest) {
			found = append(found, conflict{first: min(widest.number, p.number), second: max(widest.number, p.number),
				split: side == 0, accepted: p.accepted || widest.accepted})
		}
		if !overlaps || end(p) > end(widest) {
			widest = p
		}
	}
	return found
}

// hooksMaySplit reports whether two pairings may conflict because both lie inside hooks. A hook may arrange the objects
// within its own value freely. Two values with hooks that were copied from each other share objects of libraries, which
// mostly never change, so those may be split too.
func (f *conflictFinder) hooksMaySplit(p, q pairing) bool {
	if p.hook == 0 || q.hook == 0 {
		return false
	}
	return p.hook == q.hook || !f.declared.isOwn(f.types.typeAt(uint64(p.typeAt)))
}

// pathTexts has a path as Change.Path and as Change.Field.
type pathTexts struct{ path, field string }

// compareSharing adds the differences in sharing to the changes. Paths are too costly to keep for each pairing, so it
// calls again to repeat the comparison, and to learn the paths of the conflicts.
func (c *comparison) compareSharing(again func(*comparison)) {
	finder := conflictFinder{types: &c.a.types, declared: &c.a.declared,
		sameLayout: c.a.program.hash == c.b.program.hash, pairings: c.pairings}
	lost, accepted := finder.conflicts()
	c.pairings = nil

	// The conflicts count as unlisted until their paths are known, since the repeated pass may run out of steps.
	c.changes.More += uint64(len(lost))
	c.changes.MoreDeclared += uint64(len(accepted))

	if c.a.options.ByField { // changed values must not use up the room
		c.listed = [2]int{}
	}
	lost = lost[:min(len(lost), max(c.a.options.Values-c.listed[0], 0))]
	accepted = accepted[:min(len(accepted), max(c.a.options.Values-c.listed[1], 0))]
	listed := slices.Concat(lost, accepted)
	if len(listed) == 0 {
		return
	}

	// The repeated pass makes the same pairings in the same order, so their numbers identify them.
	second := newComparison(c.a, c.b, c.upgrade)
	second.twins = c.twins
	second.shortcut = c.shortcut.restarted()
	second.visited = c.visited
	second.paths = map[uint32]pathTexts{}
	for _, k := range listed {
		second.paths[k.first], second.paths[k.second] = pathTexts{}, pathTexts{}
	}
	again(second)

	c.changes.More -= uint64(len(lost))
	c.changes.MoreDeclared -= uint64(len(accepted))
	for _, k := range listed {
		other, at := nameOf(second.paths[k.first].path), second.paths[k.second]
		change := Change{Path: at.path, Field: at.field, Before: "<shared with " + other + ">", After: "<not shared>"}
		if !k.split {
			change.Before, change.After = change.After, change.Before
		}
		if k.accepted {
			change.Declared = Hooked
		}
		c.changes.List = append(c.changes.List, change)
	}
}

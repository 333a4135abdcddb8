package image

import (
	"fmt"
	"slices"
)

// unfolder turns a graph into an image, in which a pointer that closes a cycle is a leaf.
//
// Where a walk meets such a pointer depends on which pointers share an object, and on the order of heaps. So the
// unfolder first merges the nodes from which the same values are reached, as the minimization of an automaton does.
type unfolder struct {
	// classes has a number for each pending node, which equal nodes share.
	classes map[*Image]uint64
	done    map[uint64]*Image
	// entered has the depth of each class on the current path.
	entered map[uint64]int
}

// maxRounds bounds the search for equal nodes. A long ring of equal elements would take a round for each. No nodes are
// merged then, which errs towards a violation if one machine has a copy where the other shares an object.
const maxRounds = 64

// newUnfolder returns an unfolder for the pending nodes of a graph. It changes their sums.
func newUnfolder(nodes []*Image) *unfolder {
	for _, m := range nodes {
		m.Sum = 0
	}

	// After n rounds, a node's sum covers the paths of n steps. Once no class is split, none will be.
	sums, count, isStable := make([]uint64, len(nodes)), 0, false
	for round := 0; round < maxRounds && !isStable; round++ {
		distinct := make(map[uint64]bool, count)
		for i, m := range nodes {
			sums[i] = nextSum(m)
			distinct[sums[i]] = true
		}
		for i, m := range nodes {
			m.Sum = sums[i]
		}
		isStable = len(distinct) == count
		count = len(distinct)
	}

	u := &unfolder{classes: make(map[*Image]uint64, len(nodes)), done: map[uint64]*Image{}, entered: map[uint64]int{}}
	for i, m := range nodes {
		if u.classes[m] = m.Sum; !isStable {
			u.classes[m] = uint64(i)
		}
	}
	return u
}

// nextSum returns a hash of m and of the current sums of its parts.
func nextSum(m *Image) uint64 {
	sum := Mix(Mix(hashOf(m.typ), hashOf(m.owner)), uint64(m.Form))
	for _, p := range m.Parts {
		if part := Mix(hashOf(p.Name), p.Sum); m.is(unordered) {
			sum += part
		} else {
			sum = Mix(sum, part)
		}
	}
	return sum
}

func (u *unfolder) unfold(m *Image) *Image {
	if !m.is(pending) {
		return m
	}
	if m.is(boxed) && !m.Parts[0].is(boxed) { // a box is no step of a path
		return withType(u.unfold(m.Parts[0].Image), m.typ)
	}

	class := u.classes[m]
	if out := u.done[class]; out != nil {
		return out
	}
	if depth, ok := u.entered[class]; ok {
		return NewLeaf(Leaf, fmt.Sprintf("(the value %d levels up)", len(u.entered)-depth), false)
	}
	if len(u.entered) > maxDepth {
		panic(TooLarge{})
	}

	u.entered[class] = len(u.entered)
	parts := slices.Clone(m.Parts)
	if m.is(unordered) {
		slices.SortFunc(parts, compareElements)
	}
	for i, p := range parts {
		parts[i].Image = u.unfold(p.Image)
	}
	delete(u.entered, class)

	if m.is(boxed) {
		u.done[class] = withType(parts[0].Image, m.typ)
	} else {
		u.done[class] = rejoin(m, parts)
	}
	return u.done[class]
}

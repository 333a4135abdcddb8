package image

import (
	"fmt"
	"slices"
)

// unfolder turns the graph that normalize has built into an image without cycles. A pointer that closes a cycle becomes
// a leaf such as "(the value 2 levels up)".
//
// Where a walk meets such a pointer depends on which pointers share an object, and on the order of heaps. So the
// unfolder first merges the nodes from which the same values are reached, as the minimization of an automaton does.
type unfolder struct {
	// classes has a number for each unnormalized node. Equal nodes have the same number.
	classes map[*Image]uint64
	// done has the finished image of each class.
	done map[uint64]*Image
	// entered has the depth of each class on the current path.
	entered map[uint64]int
}

// maxRounds bounds the search for equal nodes. A long ring of equal elements would take a round for each element. If
// the bound is reached, no nodes are merged. That may cause a false violation if one machine has a copy where the other
// shares an object.
const maxRounds = 64

// newUnfolder returns an unfolder for the unnormalized nodes of a graph. It changes their sums.
func newUnfolder(nodes []*Image) *unfolder {
	for _, m := range nodes {
		m.Sum = 0
	}

	// This is partition refinement. After n rounds, a node's sum covers the paths of n steps from it. Once a round
	// splits no class, no later round will.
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

// nextSum returns a hash of m and of the current sums of its parts. For an unordered list, it does not depend on their
// order.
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

// unfold returns the image without cycles of a node of the graph.
func (u *unfolder) unfold(m *Image) *Image {
	if !m.is(unnormalized) {
		return m
	}
	if m.is(boxed) && !m.Parts[0].is(boxed) { // an interface does not count as a level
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

package image

import (
	"math/bits"
	"strconv"
)

// A number in a container's node, such as a height, may be layout, which differs between correct machines, or data. In
// the user's own types, the field's name does not settle that: a "priority" may be a deadline, and a "level" may be a
// player's. So the number is recomputed from the container's structure by the usual formulas. Two different numbers are
// layout only if the same formula gives both.

// formulasOf returns the set in which bit i is holds[i].
func formulasOf(holds ...bool) (set formulas) {
	for i, ok := range holds {
		if ok {
			set |= 1 << i
		}
	}
	return set
}

// derived returns the image of a number with the set of formulas that give it, which may be empty. The sum then
// identifies the first formula in place of the value, so that trees of different shapes can have equal sums.
func derived(number *Image, set formulas) *Image {
	out := number.with(maybeDerived)
	if out.formulas = set; set != 0 {
		out.Sum = Mix(hashOf("formula"), uint64(bits.TrailingZeros16(uint16(set))))
	}
	return out
}

// integer returns the value of a number or a bool. For any other image it returns a value that no formula gives.
func integer(m *Image) int {
	switch m.Text {
	case "false":
		return 0
	case "true":
		return 1
	}
	n, err := strconv.Atoi(m.Text)
	if err != nil {
		return -1 << 30
	}
	return n
}

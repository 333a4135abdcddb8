package image

import (
	"math/bits"
	"strconv"
)

// formulasOf returns the set of the formulas that hold.
func formulasOf(holds ...bool) (set formulas) {
	for i, ok := range holds {
		if ok {
			set |= 1 << i
		}
	}
	return set
}

// derived returns the image of a number that follows from its container by a set of formulas, which may be empty.
//
// In the user's own types a name proves nothing: a priority may be a deadline, and a level a player's. So two numbers
// that differ are layout only if one formula gives both. The sum stands for the first formula.
func derived(number *Image, set formulas) *Image {
	out := number.with(candidate)
	if out.formulas = set; set != 0 {
		out.Sum = Mix(hashOf("formula"), uint64(bits.TrailingZeros16(uint16(set))))
	}
	return out
}

// integer returns the value of a number or a flag. For any other image it returns one that no formula gives.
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

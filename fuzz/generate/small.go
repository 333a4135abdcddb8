package generate

// NewSmallMix is like NewMix, but favors the values that keep calls fast and make them meet: few keys, small amounts,
// short texts and short lists.
func (v *Generator) NewSmallMix() {
	v.weights = Pick(v, [][sources]int{{100}, {60, 40}, {60, 40}, {50, 30, 20}, {50, 30, 20}, {45, 35, 10, 0, 10},
		{50, 35, 0, 0, 15}, {45, 35, 10, 2, 6, 2}})
}

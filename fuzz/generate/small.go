package generate

// NewSmallMix is like NewMix, but favors the values that keep calls fast and make them use the same objects: few keys,
// small amounts, short texts and short lists. Each candidate lists its weights in the order of the valueSource
// constants.
func (v *Generator) NewSmallMix() {
	v.weights = Pick(v, [][valueSources]int{{100}, {60, 40}, {60, 40}, {50, 30, 20}, {50, 30, 20}, {45, 35, 10, 0, 10},
		{50, 35, 0, 0, 15}, {45, 35, 10, 2, 6, 2}})
}

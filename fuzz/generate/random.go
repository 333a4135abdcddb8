package generate

import (
	"math"
	"slices"
)

// WithProbability returns true with the given probability in percent.
func (v *Generator) WithProbability(percent int) bool { return v.IntN(100) < percent }

// Weighted returns an index with a probability in proportion to its weight, or -1 if all are 0.
func (v *Generator) Weighted(weights []int) int {
	total := 0
	for _, w := range weights {
		total += w
	}
	if total == 0 {
		return -1
	}
	at := v.IntN(total)
	return slices.IndexFunc(weights, func(w int) bool { at -= w; return at < 0 })
}

// LogUniform returns a log-uniformly distributed number between least and most.
func (v *Generator) LogUniform(least, most int) int {
	return min(most, int(float64(least)*math.Pow(float64(most+1)/float64(least), v.Float64())))
}

// Pick returns a random element of list, which is not empty.
func Pick[T any](random interface{ IntN(int) int }, list []T) T { return list[random.IntN(len(list))] }

package fuzzer

import (
	"math"
	"slices"
)

func (v *valuer) withProbability(percent int) bool { return v.IntN(100) < percent }

// weighted returns an index with a probability in proportion to its weight, or -1 if all are 0.
func (v *valuer) weighted(weights []int) int {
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

// logUniform returns a log-uniformly distributed number between least and most.
func (v *valuer) logUniform(least, most int) int {
	return min(most, int(float64(least)*math.Pow(float64(most+1)/float64(least), v.Float64())))
}

func pick[T any](v *valuer, list []T) T { return list[v.IntN(len(list))] }

package fuzz

import (
	"maps"
	"math"
	"slices"
	"testing"
)

// effect is the factor by which a search needs more work without a part, with an approximate 95% confidence interval.
type effect struct {
	part                string
	factor, least, most float64
}

// effects fits the logarithm of the trials' work to a sum, with a term for the program and one for each part that was
// off. It leaves out parts that were always off, and returns nil if there are too few trials.
func effects(trials []trial) (all []effect) {
	programs, parts := map[string][]int{}, map[string][]int{}
	var residuals []float64
	for i, t := range trials {
		residuals = append(residuals, t.logWork())
		programs[t.program] = append(programs[t.program], i)
		for _, part := range t.off {
			parts[part] = append(parts[part], i)
		}
	}
	maps.DeleteFunc(parts, func(_ string, off []int) bool { return len(off) == len(trials) })
	freedom := float64(len(trials) - len(programs) - len(parts))
	if freedom < float64(len(parts)) {
		return nil
	}

	// Least squares by coordinate descent: each term in turn takes the mean residual of its trials.
	terms := map[string]float64{}
	for range 1000 {
		for _, indexes := range programs {
			subtractMean(residuals, indexes)
		}
		for part, indexes := range parts {
			terms[part] += subtractMean(residuals, indexes)
		}
	}

	variance := 0.0
	for _, r := range residuals {
		variance += r * r / freedom
	}
	for _, part := range slices.Sorted(maps.Keys(parts)) {
		// Random sets overlap by chance, so only the degrees of freedom count as independent trials.
		off := float64(len(parts[part])) / float64(len(trials))
		margin := math.Exp(2 * math.Sqrt(variance/(freedom*off*(1-off))))
		factor := math.Exp(terms[part])
		all = append(all, effect{part: part, factor: factor, least: factor / margin, most: factor * margin})
	}
	return all
}

// subtractMean subtracts their mean from the values at the indexes, and returns it.
func subtractMean(values []float64, indexes []int) (mean float64) {
	for _, i := range indexes {
		mean += values[i] / float64(len(indexes))
	}
	for _, i := range indexes {
		values[i] -= mean
	}
	return mean
}

// The idle part is off mostly in the hard program and with the useful part, so plain means would credit it.
func TestEffectsSeparatePartsAndPrograms(t *testing.T) {
	got := effects([]trial{
		{program: "easy", found: true, work: 1e9},
		{program: "easy", found: true, work: 3e9, off: []string{"useful"}},
		{program: "easy", found: true, work: 3e9, off: []string{"idle", "useful"}},
		{program: "hard", found: true, work: 10e9},
		{program: "hard", found: true, work: 10e9, off: []string{"idle"}},
		{program: "hard", found: false, work: 15e9, off: []string{"idle", "useful"}},
	})
	if len(got) != 2 || math.Abs(got[0].factor-1) > 0.01 || math.Abs(got[1].factor-3) > 0.01 {
		t.Errorf("effects %+v, want 1 for idle and 3 for useful", got)
	}
}

//go:build linux && amd64

package exact

// Random delays seldom keep one goroutine back during many steps of the others, which some bugs need. So some seeds
// give each goroutine a random priority, its rank. Every line with a synchronisation operation then suspends its
// thread, and when no other thread can run, the suspended goroutine with the lowest rank resumes. This is PCT
// (Burckhardt and others, "A Randomized Scheduler with Probabilistic Guarantees of Finding Bugs", 2010), with ranks
// that change at a rate that the seed chooses.

// rankedPolicy is the breakpoint policy of the seeds that schedule goroutines by rank.
var rankedPolicy = breakpointPolicy{syncLineOdds: 1, plainLineFactor: 32, hitOdds: 1, ranked: true}

// rank returns the rank of goroutine g, which has hit a breakpoint. It chooses a new random rank at the first hit, and
// at some later ones.
func (o *orders) rank(g uint64) uint64 {
	hitsPerChange := 2 << (mix(o.seed) % 4)
	if o.ranks == nil {
		o.ranks = map[uint64]uint64{}
	}
	if o.ranks[g] == 0 || o.rand.IntN(hitsPerChange) == 0 {
		o.ranks[g] = o.rand.Uint64()
	}
	return o.ranks[g]
}

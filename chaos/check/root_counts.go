package check

import (
	"math/bits"
	"slices"
)

// RootCounts summarises the reports of the rounds after RootTableConfig.From.
type RootCounts struct {
	// Rounds is the number of rounds counted. Witnessed[k] is the number of rounds that exactly k replicas reported.
	Rounds    uint64
	Witnessed []uint64
	Replicas  []ReplicaRootCounts
}

// ReplicaRootCounts counts what happened to one replica's root reports. chaos.ReplicaCounts documents the fields.
type ReplicaRootCounts struct {
	Reported, Compared, Skipped, Repeated, Late uint64
}

// Compared returns the number of rounds that at least two replicas reported.
func (c RootCounts) Compared() (n uint64) {
	for k := 2; k < len(c.Witnessed); k++ {
		n += c.Witnessed[k]
	}
	return n
}

// add adds one round to the counts, or removes it if sign is -1. seen and skipped are the bit sets of the replicas that
// reported and skipped the round.
func (c *RootCounts) add(seen, skipped uint64, sign int) {
	n, witnesses := uint64(sign), bits.OnesCount64(seen)
	c.Rounds += n
	c.Witnessed[witnesses] += n
	for i := range c.Replicas {
		r := &c.Replicas[i]
		r.Skipped += n * (skipped >> i & 1)
		r.Reported += n * (seen >> i & 1)
		if witnesses > 1 {
			r.Compared += n * (seen >> i & 1)
		}
	}
}

// Counts summarises the reports of the rounds up to last. The caller owns the result.
func (l *RootTable[Note]) Counts(last uint64) RootCounts {
	c := RootCounts{Rounds: l.counts.Rounds, Witnessed: slices.Clone(l.counts.Witnessed),
		Replicas: slices.Clone(l.counts.Replicas)}
	for round := l.newest; round > max(last, l.cfg.From) && round >= l.oldest(); round-- {
		r := l.At(round)
		c.add(r.seen, r.skipped, -1)
	}
	return c
}

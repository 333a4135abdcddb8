package chaoscmd

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/sim"
)

// tellExact says first of all why simulated runs are not exact on this system, or are other runs than elsewhere.
func (o *chaosOptions) tellExact(out *chaosOutput) {
	if o.real {
		return
	}
	err := sim.Exact()
	if o.exact = err == nil; !o.exact {
		out.say(fmt.Sprintf("runs are not exact here, so the same seed may end in another way: %v", err))
	} else if lacks := sim.Lacks(); len(lacks) > 0 {
		out.say("a seed repeats here, but may be another run on a system that has what this one lacks: " + strings.Join(lacks, "; "))
	}
}

// keepPool has all simulated runs of one command share a pool: what it has compiled serves them all.
func (o *chaosOptions) keepPool() (done func() error, err error) {
	if o.real {
		return func() error { return nil }, nil
	}
	pool, done, err := o.simPool()
	o.pool = pool
	return done, err
}

// ordered is the part of a command that chooses the order of a run.
func ordered(order uint64) string {
	if order == 0 {
		return ""
	}
	return fmt.Sprintf(" --order %d", order)
}

// twiceEvery is the share of a batch that runs twice, which shows that runs are the same each time: one seed in so many.
const twiceEvery = 20

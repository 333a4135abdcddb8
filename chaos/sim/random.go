package sim

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/fsm"
)

// newNetwork makes a run's network. A sender waits for an answer until timeout.
func newNetwork(seed uint64, timeout time.Duration, w *ground.Watchdog) *ground.Network {
	return ground.NewNetwork(rand.New(newBranchSource(seed, 0x6e6574)), timeout, w)
}

type lockedRand struct {
	mu  sync.Mutex
	rng *rand.Rand
}

func newLockedRand(seed, stream uint64) *lockedRand {
	return &lockedRand{rng: rand.New(newBranchSource(seed, stream))}
}

// generateIdentity fills b with the random bytes for a new cluster identity; it implements node.Parts.Chance. The bytes
// depend only on the plan's seed and the number of wipes so far, not on which replica bootstraps the cluster.
func (c *cluster) generateIdentity(b []byte) {
	wipes := uint64(0)
	for _, m := range c.members {
		m.mu.Lock()
		wipes += uint64(m.device.wipes)
		m.mu.Unlock()
	}
	newLockedRand(c.plan.Seed, 0x636861727465+wipes).fill(b)
}

// entropy implements node.Parts.Entropy.
func (d *lockedRand) entropy() (e fsm.Entropy) {
	d.fill(e[:])
	return e
}

func (d *lockedRand) fill(b []byte) {
	d.with(func(r *rand.Rand) {
		for i := range b {
			b[i] = byte(r.Uint32())
		}
	})
}

// with calls f with exclusive access to the generator.
func (d *lockedRand) with(f func(*rand.Rand)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(d.rng)
}

// fork returns an independent generator seeded from d.
func (d *lockedRand) fork() (r *rand.Rand) {
	d.with(func(from *rand.Rand) { r = rand.New(newBranchSource(from.Uint64(), from.Uint64())) })
	return r
}

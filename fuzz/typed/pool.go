package typed

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// poolWindow is the number of recent calls whose values an argument can reuse.
const poolWindow = 64

// valuePool holds the facts that an argument can reuse: the values in the current sequence's recent successful calls.
// Each fact has a place, which is its position in a method's argument or reply.
type valuePool struct {
	// calls has the facts of the latest calls, newest first.
	calls [][]fact
	// facts are the usable facts, newest first. An ID is usable only at its places in the latest update that had it.
	// Those places tell much about the state of its object: a slot that OpenSlot has returned is free, and a slot that
	// was passed to Book is taken.
	facts []*fact
	// filledPlaces are the distinct places of facts.
	filledPlaces []*place

	// latestUpdate has, for the hash of each ID, the index in calls of the latest update that had the ID.
	latestUpdate map[uint64]int
}

// loadPool fills the pool from a sequence's successful calls, for the following arguments.
func (b *builder) loadPool(calls *value.Call) {
	b.calls = b.calls[:0]
	for ; calls != nil && len(b.calls) < poolWindow; calls = calls.Older {
		b.calls = append(b.calls, b.factsOf(calls))
	}
	b.findLatest()

	b.facts, b.filledPlaces = b.facts[:0], b.filledPlaces[:0]
	var seen [maxPlaces / 64]uint64
	for age, facts := range b.calls {
		for i := range facts {
			f := &facts[i]
			if latest, found := b.latestUpdate[f.hash]; f.isID && found && latest != age {
				continue
			}

			b.facts = append(b.facts, f)
			if n := f.place.number; n < maxPlaces && seen[n/64]&(1<<(n%64)) == 0 {
				seen[n/64] |= 1 << (n % 64)
				b.filledPlaces = append(b.filledPlaces, f.place)
			}
		}
	}
}

// findLatest fills m.latestUpdate.
func (m *valuePool) findLatest() {
	if m.latestUpdate == nil {
		m.latestUpdate = map[uint64]int{}
	}
	clear(m.latestUpdate)

	for age, fields := range slices.Backward(m.calls) {
		for _, f := range fields {
			if f.isID && !f.place.method.Query {
				m.latestUpdate[f.hash] = age
			}
		}
	}
}

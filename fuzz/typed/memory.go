package typed

import (
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/module/value"
)

// linkReach is the number of calls whose values an argument can have.
const linkReach = 64

// memory is what a builder knows of the current sequence.
type memory struct {
	// calls has the facts of the latest calls, newest first.
	calls [][]fact
	// facts are those that are on offer, newest first, and filled are their places. An ID is offered only at its places
	// in the latest update that had it. These tell much about the state of its object: a slot that OpenSlot has
	// returned is free, and one that was passed to Book is taken.
	facts  []*fact
	filled []*place

	// latest has, for the hash of each ID, the index in calls of that update.
	latest map[uint64]int
}

// recall makes the calls the memory of the following arguments.
func (b *builder) recall(calls *value.Call) {
	b.calls = b.calls[:0]
	for ; calls != nil && len(b.calls) < linkReach; calls = calls.Older {
		b.calls = append(b.calls, b.factsOf(calls))
	}
	b.findLatest()

	b.facts, b.filled = b.facts[:0], b.filled[:0]
	var seen [maxPlaces / 64]uint64
	for age, facts := range b.calls {
		for i := range facts {
			f := &facts[i]
			if latest, found := b.latest[f.hash]; f.isID && found && latest != age {
				continue
			}

			b.facts = append(b.facts, f)
			if n := f.place.number; n < maxPlaces && seen[n/64]&(1<<(n%64)) == 0 {
				seen[n/64] |= 1 << (n % 64)
				b.filled = append(b.filled, f.place)
			}
		}
	}
}

func (m *memory) findLatest() {
	if m.latest == nil {
		m.latest = map[uint64]int{}
	}
	clear(m.latest)

	for age, fields := range slices.Backward(m.calls) {
		for _, f := range fields {
			if f.isID && !f.place.method.Query {
				m.latest[f.hash] = age
			}
		}
	}
}

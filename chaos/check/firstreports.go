package check

import (
	"cmp"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// firstReports keeps, for each round, the Applied event of the first replica that applied it. The Note of a round's
// entry is the round's number.
type firstReports struct {
	*RootTable[uint64]
	// events holds the events by round, without their roots, which are in RootTable.
	events *table[history.Event]
	// byIndex maps a log index to its round.
	byIndex *table[uint64]
	// lowest is the oldest round that was applied in this run, or 0 before any. It is above 1 if the cluster resumed
	// from existing data.
	lowest uint64
}

func newFirstReports(replicas int, window uint64) *firstReports {
	t := &firstReports{events: newTable((*coder).event), byIndex: newTable((*coder).number)}
	t.RootTable = NewRootTable(RootTableConfig[uint64]{Replicas: max(replicas, 1), Window: window, Forget: t.forget})
	return t
}

func (t *firstReports) forget(round uint64) {
	first, _ := t.events.get(keyOf(round))
	t.byIndex.delete(keyOf(first.Index))
	t.events.delete(keyOf(round))
}

func (t *firstReports) learn(e *history.Event) {
	if e.Node == 0 {
		return
	}
	r := t.Witness(int(e.Node)-1, e.Round)
	if r == nil {
		return
	}
	if !t.events.has(keyOf(e.Round)) {
		first := *e
		r.Note, first.Root = e.Round, pagetrie.Hash{}
		t.events.put(keyOf(e.Round), first)
		t.lowest = min(cmp.Or(t.lowest, e.Round), e.Round)
		t.byIndex.put(keyOf(e.Index), e.Round)
	}
	if !r.HasRoot && hasRoot(e) {
		r.Root, r.HasRoot = e.Root, true
	}
}

// first returns a copy of the first event that applied a round, with the first root reported for it, or nil.
func (t *firstReports) first(round uint64) *history.Event {
	r := t.At(round)
	e, ok := t.events.get(keyOf(round))
	if !ok || r.Note != round { // a round leaves the window before it is forgotten
		return nil
	}
	e.Root = r.Root
	return &e
}

// span returns the number of rounds from the oldest applied round to last.
func (t *firstReports) span(last uint64) uint64 { return last - min(last, max(t.lowest, 1)-1) }

// hasRoot reports whether an event has a root. A history may omit roots.
func hasRoot(e *history.Event) bool { return e.Root != pagetrie.Hash{} }

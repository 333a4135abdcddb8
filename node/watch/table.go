package watch

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/internal/host/ctxwait"
)

const (
	// tick is the pause between two checks of the leadership and of the entries' times, and slowTick that while no
	// entry has read the clock. Waking up an idle process is expensive.
	tick     = 50 * time.Millisecond
	slowTick = 250 * time.Millisecond
	// linger is how long an entry outlives its last poll, so that the next one need not run the query.
	linger = time.Second
)

// table holds a hub's entries, from the first poll until none is left or the replica stops leading. All its memory and
// goroutines end with it.
type table struct {
	hub    *Hub
	ctx    context.Context
	cancel context.CancelCauseFunc

	polls         int
	entries       map[key]*entry
	cheap, costly *lane
	words         wordIndex
	// firstAnswers is separate, so that a new watch need not queue behind running ones.
	answers, firstAnswers answerPacer
	// awaitingRound has the entries that have asked for a round since the last one.
	awaitingRound []*entry
	ends          endSchedule

	// timer starts the next check. Its pause is tick if hasClockReaders is set.
	timer           *time.Timer
	hasClockReaders bool
}

// startTable must be called with the hub's lock.
func startTable(h *Hub) *table {
	t := &table{hub: h, entries: map[key]*entry{}, words: wordIndex{}, ends: endSchedule{},
		timer: time.NewTimer(slowTick)}
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	t.answers.gap, t.firstAnswers.gap = answerGap, firstAnswerGap
	t.cheap, t.costly = newLane(t, cheapFuel), newLane(t, 0)

	go t.cheap.run()
	go t.costly.run()
	go t.followRounds()
	go t.followTime()
	return t
}

// followRounds wakes the lanes after each round.
func (t *table) followRounds() {
	h := t.hub
	for applied := uint64(0); t.ctx.Err() == nil; {
		// An entry of the log that is no round advances only the index of WaitIndex.
		applied = max(applied+1, h.source.Head("").Index)
		err := h.source.WaitIndex(t.ctx, applied)

		h.mu.Lock()
		if err != nil {
			t.end(err)
		}
		for _, e := range t.awaitingRound {
			e.lane.hurry(e)
		}
		t.awaitingRound = nil
		t.wakeLanes()
		h.mu.Unlock()
	}
}

// followTime does the work that no round causes. A leader without a majority steps down within its lease.
func (t *table) followTime() {
	h := t.hub
	defer t.timer.Stop()
	for t.ctx.Err() == nil {
		ctxwait.Receive(t.ctx, t.timer.C)
		isLeader := h.source.IsLeader()

		h.mu.Lock()
		t.hasClockReaders = t.sweep()
		switch {
		case !isLeader || len(t.entries) == 0:
			t.end(errDeposed)
		case t.hasClockReaders:
			t.wakeLanes()
			t.timer.Reset(tick)
		default:
			t.timer.Reset(slowTick)
		}
		h.mu.Unlock()
	}
}

// The remaining methods need the hub's lock.

// end makes the table's polls fail with err.
func (t *table) end(err error) {
	t.hub.table.CompareAndSwap(t, nil)
	t.cancel(err)
}

func (t *table) wakeLanes() {
	t.cheap.wake()
	t.costly.wake()
}

// noteClockReader makes the checks frequent.
func (t *table) noteClockReader() {
	if !t.hasClockReaders {
		t.hasClockReaders = true
		t.timer.Reset(tick)
	}
}

// entryFor returns the entry for a key, which may be new.
func (t *table) entryFor(k key) *entry {
	e := t.entries[k]
	if e == nil {
		e = newEntry(k, t.hub.source.Entropy())
		t.entries[k] = e
		t.words.add(e)
		t.cheap.adopt(e)
	}
	return e
}

// forget keeps further polls from finding an entry. It stays in its lane until the next sweep without polls.
func (t *table) forget(e *entry) {
	if t.entries[e.key] == e {
		delete(t.entries, e.key)
		t.words.remove(e)
	}
}

// sweep removes the entries that have lingered, and reports whether any other has read the clock.
func (t *table) sweep() (hasClockReaders bool) {
	now := time.Now()
	for _, l := range []*lane{t.cheap, t.costly} {
		l.entries = slices.DeleteFunc(l.entries, func(e *entry) bool {
			if e.polls == 0 && !e.isRunning && now.Sub(e.expectedAt) >= linger {
				t.forget(e)
				return true
			}
			hasClockReaders = hasClockReaders || e.answer.WantsRecentTime
			return false
		})
	}
	return hasClockReaders
}

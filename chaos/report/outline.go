package report

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// blockRounds is the number of consecutive rounds whose roots are held in memory together.
const blockRounds = 256

// outline is the result of a first pass over a history. With it, a second pass can write the report without holding the
// history in memory.
type outline struct {
	header history.Header
	cut    bool
	events int
	end    time.Duration
	// lastEvent maps each block of rounds to the number of the last event that changes its roots.
	lastEvent map[uint64]int
}

func newOutline(h history.Header) *outline {
	return &outline{header: h, end: 1, lastEvent: map[uint64]int{}}
}

func (o *outline) observe(e *history.Event) {
	o.events, o.end = o.events+1, max(o.end, e.At)
	if e.Kind == history.Applied || e.Kind == history.RolledBack {
		o.lastEvent[e.Round/blockRounds] = o.events
	}
}

// roundBlocks groups the Applied and RolledBack events of the second pass by blocks of rounds. It releases the blocks
// in ascending order, each as soon as no later event concerns it. So it holds only the rounds between the slowest and
// the fastest replica.
type roundBlocks struct {
	outline *outline
	release func(*history.Log)

	events  int
	waiting []uint64 // the blocks that are not released yet, ascending
	held    map[uint64][]history.Event
}

func newRoundBlocks(o *outline, release func(*history.Log)) *roundBlocks {
	return &roundBlocks{outline: o, release: release, waiting: slices.Sorted(maps.Keys(o.lastEvent)),
		held: map[uint64][]history.Event{}}
}

func (b *roundBlocks) observe(e *history.Event) {
	b.events++
	switch block := e.Round / blockRounds; e.Kind {
	case history.Applied:
		b.held[block] = append(b.held[block], *e)
	case history.RolledBack:
		for block := range b.held {
			b.held[block] = append(b.held[block], *e)
		}
	}
	for len(b.waiting) > 0 && b.outline.lastEvent[b.waiting[0]] <= b.events {
		b.release(&history.Log{Header: b.outline.header, Events: b.held[b.waiting[0]]})
		delete(b.held, b.waiting[0])
		b.waiting = b.waiting[1:]
	}
}

// Package lazy has variables that a sync.Once fills. Those that other code may change must be watched.
package lazy

import (
	"slices"
	"sync"
	"time"
)

type row struct{ n int }

func (r *row) get() int { return r.n }
func (r *row) add()     { r.n++ }

var (
	once                                                     sync.Once
	read, got                                                []*row
	copied, passed, returned, ranged, called, sliced, stored []*row

	// Running this again would give another value.
	timed sync.Once
	stamp time.Time

	table   = sync.OnceValue(func() *row { return &row{1} })
	changed = sync.OnceValue(func() *row { return &row{1} })

	//lockstep:ignore
	ignored int
)

func fill() {
	rows := func() []*row { return []*row{{1}} }
	read, got, copied, passed, returned = rows(), rows(), rows(), rows(), rows()
	ranged, called, sliced, stored = rows(), rows(), rows(), rows()
}

func getRead() []*row     { return got }
func getReturned() []*row { return returned }

func sum(rows []*row) (n int) {
	for _, r := range rows {
		n += r.get()
	}
	return n
}

func reset(rows []*row) { clear(rows) }

type T struct{ first *int }

var (
	current *T
	first   = sync.OnceValue(func() bool { return current.first == nil })
)

func New() *T {
	current = new(T)
	return current
}

func (t *T) WasEmpty() bool { return first() }

func (t *T) Use() int {
	once.Do(fill)
	timed.Do(func() { stamp = time.Now() })
	changed().add()
	alias := copied
	alias[0] = nil
	reset(passed)
	getReturned()[0].n++
	for _, r := range ranged {
		r.n = 0
	}
	head := called[0]
	head.add()
	slices.Reverse(sliced[1:])
	kept := stored[0]
	t.first = &kept.n
	return stamp.Year() + table().get() + read[0].n + len(read) + sum(getRead())
}

// Package tags has a set that a query lists in the order of a map, and another in a sorted one.
package tags

import (
	"maps"
	"slices"
)

type Tags struct {
	set   map[int]bool
	visit int
}

func New() *Tags {
	t := &Tags{set: map[int]bool{}}
	for i := range 20 {
		t.set[i] = true
	}
	return t
}

// Visit generates a random number, as ranging over a map does.
func (t *Tags) Visit() {
	for tag := range t.set {
		t.visit += tag
	}
}

//lockstep:query
func (t *Tags) Unsorted() []int { return slices.Collect(maps.Keys(t.set)) }

//lockstep:query
func (t *Tags) Sorted() []int { return slices.Sorted(maps.Keys(t.set)) }

package mixed

import (
	"container/heap"
	"math/rand/v2"
	"slices"
	"time"
)

// These fields have the names of a container's bookkeeping, but are data.

type task struct {
	priority    int64
	left, right *task
}

type player struct {
	level int
	next  []*player
}

type world struct {
	seed  int
	tasks *task
}

func (s *State) Schedule() { s.other = &task{priority: time.Now().Unix()} }
func (s *State) Spawn()    { s.other = &player{level: rand.IntN(50), next: []*player{nil}} }
func (s *State) Sow()      { s.other = &world{seed: rand.Int()} }

func (s *State) Misplace() {
	heap.Push(&s.queue, &item{})
	s.queue[0].index = rand.Int()
}

// sized is a binary tree whose numbers follow from its links.
type sized struct {
	key          string
	size, height int
	left, right  *sized
}

func (t *sized) insert(key string) *sized {
	if t == nil {
		return &sized{key: key, size: 1, height: 1}
	}
	side := &t.right
	if key < t.key {
		side = &t.left
	}
	*side = (*side).insert(key)
	t.size++
	t.height = max(t.height, (*side).height+1)
	return t
}

func (s *State) Sized() {
	var t *sized
	for key := range s.values {
		t = t.insert(key)
	}
	s.other = t
}

// page is the node of a B-tree.
type page struct {
	count, mark int
	items       []string
	children    *[]*page
}

// Pages splits the keys at the first one in map order. bug makes an item or a node depend on that key too.
func (s *State) Pages(bug string) {
	var keys []string
	for key := range s.values {
		keys = append(keys, key)
	}
	first := keys[0]
	slices.Sort(keys)
	i := min(max(slices.Index(keys, first), 1), len(keys)-2)

	left, right := &page{count: i, items: keys[:i]}, &page{count: len(keys) - i - 1, items: keys[i+1:]}
	switch bug {
	case "item":
		keys[0] = first
	case "node":
		left.mark = int(first[0]) // a report lists only the first differences
	}
	s.other = &page{count: len(keys), items: keys[i : i+1], children: &[]*page{left, right}}
}

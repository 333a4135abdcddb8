package states

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
)

type plain struct {
	limit   int
	floats  map[string]float64
	blobs   [][]byte
	empties map[int][]int

	byName map[string]*task
	queue  []*task
	ring   *node
	owners map[*task]int

	cells  []task
	cursor *int
	window []task

	boxes []any
	cache map[string]int `lockstep:"-"`
}

type task struct {
	Name string
	Done int
}

type node struct {
	N          int
	prev, next *node
}

func plainKind(name string) (k kind) {
	switch name {
	case "values":
		k.setUp = func(s *State) { s.limit, s.floats, s.empties = 10, map[string]float64{"seed": 1}, map[int][]int{} }
		k.change = func(s *State, r *rand.Rand) {
			s.limit = 0
			delete(s.floats, "seed")
			s.floats[word(r)] = []float64{math.NaN(), math.Inf(-1), math.Copysign(0, -1), r.NormFloat64()}[r.IntN(4)]
			s.blobs = append(s.blobs, [][]byte{nil, {}, []byte(word(r))}[r.IntN(3)])
			s.empties[r.IntN(9)] = [][]int{nil, {}}[r.IntN(2)]
		}
		k.show = func(s *State) any { return fmt.Sprintf("%d %v %#v %#v", s.limit, s.floats, s.blobs, s.empties) }

	case "pointers":
		k.setUp = func(s *State) { s.byName, s.owners = map[string]*task{}, map[*task]int{} }
		k.change = func(s *State, r *rand.Rand) {
			t := &task{Name: fmt.Sprint(word(r), "/", len(s.queue))}
			s.byName[t.Name], s.owners[t] = t, r.IntN(9)
			s.queue = append(s.queue, t)
			s.queue[r.IntN(len(s.queue))].Done++
		}
		k.show = func(s *State) any {
			var rows []any
			for _, t := range s.queue {
				rows = append(rows, *s.byName[t.Name], s.owners[t])
			}
			return rows
		}

	case "ring":
		k.setUp = func(s *State) {
			s.ring = &node{}
			s.ring.prev, s.ring.next = s.ring, s.ring
		}
		k.change = func(s *State, r *rand.Rand) {
			n := &node{N: r.IntN(3), prev: s.ring, next: s.ring.next}
			n.prev.next, n.next.prev = n, n
			s.ring = n.next
		}
		k.show = func(s *State) any {
			var all []int
			for n := s.ring.prev; n != s.ring; n = n.prev {
				all = append(all, n.N)
			}
			return all
		}

	case "interior":
		k.setUp = func(s *State) { s.cells = make([]task, 16) }
		k.change = func(s *State, r *rand.Rand) {
			if s.cursor != nil {
				*s.cursor++
				s.window = append(s.window, task{Name: word(r)}) // within its capacity
			}
			s.cursor, s.window = &s.cells[r.IntN(16)].Done, s.cells[r.IntN(8):9]
		}
		k.show = func(s *State) any { return []any{s.cells, s.window} }

	case "interfaces":
		k.change = func(s *State, r *rand.Rand) {
			t := &task{Name: word(r)}
			s.boxes = append(s.boxes, []any{nil, int8(3), word(r), *t, t, (*task)(nil), []string{"a"}}[r.IntN(7)])
			s.boxes = append(s.boxes, s.boxes[r.IntN(len(s.boxes))])
		}
		k.show = func(s *State) any {
			types := make([]string, len(s.boxes))
			for i, box := range s.boxes {
				types[i] = fmt.Sprintf("%T", box)
			}
			return types
		}

	case "sentinel":
		k.change = func(s *State, r *rand.Rand) { s.failure = ErrUnknown }
		k.show = func(s *State) any { return s.failure == ErrUnknown }

	case "boxed sentinel":
		k.change = func(s *State, r *rand.Rand) { s.boxes = append(s.boxes, ErrUnknown) }
		k.show = func(s *State) any { return slices.Index(s.boxes, any(ErrUnknown)) }

	case "pointer into the state":
		k.change = func(s *State, r *rand.Rand) {
			s.cursor = &s.limit
			*s.cursor++
		}
		k.show = func(s *State) any { return s.limit }

	case "spare capacity":
		k.setUp = func(s *State) { s.cells = make([]task, 0, 4) }
		k.change = func(s *State, r *rand.Rand) { s.cells = append(s.cells, task{Name: word(r)})[:0] }
		k.show = func(s *State) any { return s.cells[:cap(s.cells)] }

	case "tagged":
		k.setUp = func(s *State) { s.cache = map[string]int{} }
		k.change = func(s *State, r *rand.Rand) {
			s.cache[word(r)]++
			s.limit++
		}
		k.show = func(s *State) any { return s.limit }
	}
	return k
}

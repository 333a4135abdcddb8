package states

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
)

type hooks struct {
	sorted *index
	refs   []ref
}

// index omits its count of lookups on purpose.
//
//lockstep:drop index.lookups
type index struct {
	compare func(a, b *task) int
	tasks   []*task
	lookups int
}

func byName(a, b *task) int { return cmp.Compare(a.Name, b.Name) }

func (x *index) MarshalBinary() ([]byte, error) { return json.Marshal(x.tasks) }

func (x *index) UnmarshalBinary(data []byte) error {
	x.compare = byName
	return json.Unmarshal(data, &x.tasks)
}

// ref has a text form for messages, which is no hook.
type ref struct {
	kind, name string
	note       any
}

func (r ref) MarshalText() ([]byte, error) { return []byte(r.kind + "/" + r.name), nil }

func (r *ref) UnmarshalText(text []byte) error {
	r.kind, r.name, _ = strings.Cut(string(text), "/")
	return nil
}

func hookKind(name string) (k kind) {
	switch name {
	case "hook", "shared with a hook":
		k.setUp = func(s *State) { s.sorted = &index{compare: byName} }
		k.change = func(s *State, r *rand.Rand) {
			t := &task{Name: word(r)}
			at, _ := slices.BinarySearchFunc(s.sorted.tasks, t, s.sorted.compare)
			s.sorted.tasks = slices.Insert(s.sorted.tasks, at, t)
			if name == "hook" {
				s.sorted.lookups++
				return
			}
			s.queue = append(s.queue, t)
			s.queue[r.IntN(len(s.queue))].Done++
		}
		k.show = func(s *State) any {
			text, _ := s.sorted.MarshalBinary()
			return string(text)
		}

	case "text form":
		k.change = func(s *State, r *rand.Rand) {
			s.refs = append(s.refs, ref{"pod", word(r), []any{nil, 7}[len(s.refs)%2]})
		}
		k.show = func(s *State) any { return s.refs }
	}
	return k
}

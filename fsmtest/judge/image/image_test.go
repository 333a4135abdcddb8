package image

import (
	clist "container/list"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
)

type thing struct {
	name   string
	next   *thing
	notify chan int
	do     func()
	held   any
	mu     sync.Mutex //lint:ignore U1000 it is there to be passed over
}

// response has the method Error, which panics after a success.
type response struct {
	n int
	error
}

func ring(names ...string) *thing {
	first := &thing{name: names[0], notify: make(chan int), do: func() {}}
	last := first
	for _, name := range names[1:] {
		last.next = &thing{name: name}
		last = last.next
	}
	last.next = first
	return first
}

func linkedList(values ...any) *clist.List {
	l := clist.New()
	for _, v := range values {
		l.PushBack(v)
	}
	return l
}

func syncMap(pairs ...any) *sync.Map {
	m := &sync.Map{}
	for i := 0; i < len(pairs); i += 2 {
		m.Store(pairs[i], pairs[i+1])
	}
	return m
}

// TestWhatIsEqual: images differ exactly when state that replicas must share differs.
func TestWhatIsEqual(t *testing.T) {
	var one, other atomic.Pointer[string]
	a, b := "a", "b"
	one.Store(&a)
	other.Store(&b)
	for _, c := range []struct {
		name string
		a, b any
		path string // of the difference; "-" for none
	}{
		{"rings", ring("a", "b", "c"), ring("a", "b", "c"), "-"},
		{"rings that differ", ring("a", "b", "c"), ring("a", "b", "x"), ".next.next.name"},
		{"nil and empty", map[string][]int{"a": nil}, map[string][]int{"a": {}}, "-"},
		{"nil and an empty map", map[string]int(nil), map[string]int{}, "-"},
		{"a zero and nothing", map[string]int{"a": 0}, map[string]int{}, `["a"]`},
		{"keys", map[string]int{"a": 1, "b": 2}, map[string]int{"a": 1, "b": 3}, `["b"]`},
		{"types in interfaces", &thing{held: 5}, &thing{held: 5.0}, ".held"},
		{"errors", &thing{held: errors.New("a")}, &thing{held: errors.New("b")}, ".held"},
		{"a nil error that is embedded", response{n: 1}, response{n: 2}, ".n"},
		{"that in an interface", &thing{held: response{n: 1}}, &thing{held: response{n: 2}}, ".held.n"},
		{"sync.Map", syncMap("a", 1, "b", 2), syncMap("b", 2, "a", 1), "-"},
		{"sync.Map that differs", syncMap("a", 1), syncMap("a", 2), `["a"]`},
		{"lists", linkedList(1, 2), linkedList(1, 3), "[1]"},
		{"atomic pointers", &one, &other, ""},
		{"nothing", nil, nil, "-"},
		{"an order", []int{1, 2, 3}, []int{3, 2, 1}, ""},
	} {
		found := distinct(t, ownRule(), c.a, c.b)
		switch {
		case c.path == "-" && len(found) > 0:
			t.Errorf("%s: %q differs: %v, %v", c.name, found[0].Path, found[0].Before, found[0].After)
		case c.path != "-" && (len(found) != 1 || found[0].Path != c.path):
			t.Errorf("%s: found %v, want one difference at %q", c.name, found, c.path)
		}
	}
	if found := Distinct(nil, nil); len(found) > 0 {
		t.Errorf("nothing differs from nothing: %v", found)
	}
}

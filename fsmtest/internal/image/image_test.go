package image

import (
	clist "container/list"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type thing struct {
	name   string
	next   *thing
	notify chan int
	do     func()
	held   any
	mu     sync.Mutex
}

// response has the method Error, which panics after a success.
type response struct {
	n int
	error
}

type tagged struct {
	sizeCache int
	cache     int `lockstep:"-"`
}

// pairs is a library's container with one entry.
type pairs struct {
	key   string
	value int
}

func (p *pairs) Len() int { return 1 }

func (p *pairs) Each(visit func(key []byte, value int)) { visit([]byte(p.key), p.value) }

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
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	for _, c := range []struct {
		name string
		a, b any
		path string // of the difference; "-" for none
	}{
		{"rings", ring("a", "b", "c"), ring("a", "b", "c"), "-"},
		{"rings that differ", ring("a", "b", "c"), ring("a", "b", "x"), ".next.next.name"},
		{"nil and empty", map[string][]int{"a": nil}, map[string][]int{"a": {}}, "-"},
		{"nil and an empty map", map[string]int(nil), map[string]int{}, "-"},
		{"a zero and nothing", map[string]int{"a": 0}, map[string]int{}, ""},
		{"keys", map[string]int{"a": 1, "b": 2}, map[string]int{"a": 1, "b": 3}, `["b"]`},
		{"types in interfaces", &thing{held: 5}, &thing{held: 5.0}, ".held"},
		{"errors", errors.New("a"), errors.New("b"), ""},
		{"a nil error that is embedded", response{n: 1}, response{n: 2}, ".n"},
		{"that in an interface", &thing{held: response{n: 1}}, &thing{held: response{n: 2}}, ".held.n"},
		{"time zones", now, now.In(time.FixedZone("X", 3600)), "-"},
		{"sync.Map", syncMap("a", 1, "b", 2), syncMap("b", 2, "a", 1), "-"},
		{"sync.Map that differs", syncMap("a", 1), syncMap("a", 2), `["a"]`},
		{"lists", linkedList(1, 2), linkedList(1, 3), "[1]"},
		{"atomic pointers", &one, &other, ""},
		{"nothing", nil, nil, "-"},
		{"the tag of cluster fuzz", tagged{cache: 1}, tagged{cache: 2}, ".cache"},
		{"size caches", tagged{sizeCache: 1}, tagged{sizeCache: 2}, "-"},
		{"zeros that end a key", &pairs{"a\x00", 1}, &pairs{"a\x00", 2}, `["a"]`},
		{"an order", []int{1, 2, 3}, []int{3, 2, 1}, ""},
	} {
		found := Differences(Of(c.a, "x"), Of(c.b, "x"))
		switch {
		case c.path == "-" && len(found) > 0:
			t.Errorf("%s: %q differs: %v, %v", c.name, found[0].Path, found[0].Before, found[0].After)
		case c.path != "-" && (len(found) != 1 || found[0].Path != c.path):
			t.Errorf("%s: found %v, want one difference at %q", c.name, found, c.path)
		}
	}
	if found := Differences(nil, nil); len(found) > 0 {
		t.Errorf("nothing differs from nothing: %v", found)
	}
}

// A machine that has panicked may hold its lock forever.
func TestLockThatStaysHeld(t *testing.T) {
	locked := &thing{name: "a"}
	locked.mu.Lock()
	defer locked.mu.Unlock()
	if found := Differences(Of(locked, "x"), Of(&thing{name: "b"}, "x")); len(found) != 1 || found[0].Path != ".name" {
		t.Errorf("found %v", found)
	}
}

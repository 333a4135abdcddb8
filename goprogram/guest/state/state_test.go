package state

import (
	"bytes"
	"container/list"
	"errors"
	"flag"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"os"
	"reflect"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var own = Config{Packages: []string{reflect.TypeFor[Config]().PkgPath()},
	Types: []any{(*item)(nil), (*square)(nil), (*box[any])(nil)}}

func save(t testing.TB, root any) []byte {
	t.Helper()
	start := starting(own, reflect.New(reflect.TypeOf(root).Elem()).Interface)()
	start.Settle()
	start.root = root // as if the methods had built all of it
	data, err := saveWhole(start, Moment{})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func load[T any](t *testing.T, data []byte, create func() *T) (root *T) {
	t.Helper()
	if err := Load(data, starting(own, func() any { root = create(); return root })); err != nil {
		t.Fatal(err)
	}
	return root
}

// starting returns a function that starts a program, for Load.
func starting(c Config, create func() any) func() *Baseline {
	return func() *Baseline { return NewBaseline(c, []byte("argument"), create) }
}

func zero[T any]() *T { return new(T) }

type item struct {
	id   int
	name string
}

type box[T any] struct{ value T }

type figure interface{ area() int }

type square int

func (s square) area() int { return int(s * s) }

// sample has every class, and every kind of sharing. The files in testdata have its saved forms, so its fields must
// not change.
type sample struct {
	inner *int // comes before the pointer to its struct
	item
	sync.RWMutex
	self              *sample
	first             *int
	whole             *item
	queue, middle     []item
	element           *item
	grid              [2][3]uint16
	row               []uint16
	cells             *[2]uint16
	byItem, same      map[*item]box[bool]
	noSlice, empty    []int
	noMap, emptyMap   map[int]int
	nothing           *struct{}
	nothings          []struct{}
	floats            map[float64]float32
	complex           complex64
	never, local, far time.Time
	count             atomic.Int64
	current           atomic.Pointer[item]
	amount            *big.Int
	address           netip.Addr
	pattern           *regexp.Regexp
	buffer            bytes.Buffer
	builder           strings.Builder
	figure            figure
	byAny             map[any]any
	recent            *list.List
}

func newSample() *sample {
	array := []item{{1, "popped"}, {2, "\xff"}, {3, "c"}, {4, "beyond the length"}, {}}
	s := &sample{item: item{-1, "embedded"}, whole: &item{5, "e"}, queue: array[1:3], middle: array[2:3:4],
		element: &array[2], grid: [2][3]uint16{{1, 2, 3}, {4, 5, 6}}, empty: []int{}, emptyMap: map[int]int{},
		nothing: &struct{}{}, nothings: make([]struct{}, 1<<40), complex: 1 - 2i,
		floats: map[float64]float32{math.NaN(): float32(math.Copysign(0, -1))},
		local:  time.Unix(1, 2), far: time.Date(9999, 1, 2, 3, 4, 5, 6, time.FixedZone("Z", 60)),
		amount: big.NewInt(-7), address: netip.MustParseAddr("192.0.2.1"), pattern: regexp.MustCompile("a+")}
	s.inner, s.self, s.first, s.row, s.cells = &s.whole.id, s, &s.id, s.grid[1][1:], (*[2]uint16)(s.grid[0][1:])
	s.byItem = map[*item]box[bool]{s.element: {true}}
	s.same = s.byItem
	s.figure, s.recent = square(3), list.New()
	s.byAny = map[any]any{s.whole: s.recent.PushBack(s.first), "json": map[string]any{"a": []any{1.5, nil}}}
	s.count.Store(8)
	s.current.Store(s.whole)
	s.buffer.WriteString("buffer")
	s.buffer.Next(1)
	s.builder.WriteString("build")
	return s
}

func checkSample(t *testing.T, s *sample) {
	want := newSample()
	s.same[nil] = box[bool]{}
	s.builder.WriteString("er") // panics unless its pointer to itself was kept
	negativeZero := false
	for key, value := range s.floats {
		negativeZero = math.IsNaN(key) && math.Float32bits(value) == 1<<31
	}
	for name, ok := range map[string]bool{
		"values":        s.item == want.item && *s.whole == *want.whole && s.grid == want.grid && s.complex == 1-2i,
		"root":          s.self == s && s.first == &s.id,
		"interior":      s.inner == &s.whole.id && s.element == &s.queue[1],
		"arrays":        &s.row[0] == &s.grid[1][1] && &s.cells[0] == &s.grid[0][1],
		"backing array": &s.middle[0] == &s.queue[1] && len(s.middle) == 1 && cap(s.middle) == 2,
		"capacity":      len(s.queue) == 2 && reflect.DeepEqual(s.queue[:cap(s.queue)], want.queue[:4]),
		"maps":          s.byItem[s.element].value && len(s.byItem) == 2,
		"nil":           s.noSlice == nil && s.empty != nil && s.noMap == nil && s.emptyMap != nil,
		"zero size":     s.nothing != nil && len(s.nothings) == 1<<40,
		"floats":        negativeZero,
		"times":         s.never == time.Time{} && s.local == want.local && s.far.String() == want.far.String(),
		"interfaces":    s.figure.area() == 9 && reflect.DeepEqual(s.byAny["json"], want.byAny["json"]),
		"list":          s.byAny[s.whole] == s.recent.Front() && s.recent.Remove(s.recent.Back()) == s.first && s.recent.Len() == 0,
		"atomics":       s.count.Load() == 8 && s.current.Load() == s.whole,
		"marshalers":    s.amount.Int64() == -7 && s.address == want.address && s.pattern.FindString("baa") == "aa",
		"libraries":     s.buffer.String() == "uffer" && s.builder.String() == "builder",
	} {
		if !ok {
			t.Errorf("not kept: %s", name)
		}
	}
}

func TestSampleIsKept(t *testing.T) {
	checkSample(t, load(t, save(t, newSample()), zero[sample]))
	checkSample(t, load(t, save(t, newSample()), newSample))
}

var writeFixture = flag.String("write-fixture", "", "the file in which to store the sample, for a new format version")

func TestStoredStateLoads(t *testing.T) {
	if *writeFixture != "" {
		if err := os.WriteFile(*writeFixture, save(t, newSample()), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"version1.bin", "version2.bin"} {
		data, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		checkSample(t, load(t, data, zero[sample]))
		if header, err := ReadHeader(data); string(header.Argument) != "argument" {
			t.Errorf("%s: the argument is %q, %v", name, header.Argument, err)
		}
		if _, err := ReadHeader(data[1:]); !errors.Is(err, ErrNoState) {
			t.Errorf("%s without the magic: %v", name, err)
		}

		data[len(magic)] = 4
		_, err = ReadHeader(data)
		expectError(t, err, "version 4, and this module reads up to version 3")
	}
}

func TestLongListNeedsNoStack(t *testing.T) {
	type node struct {
		next *node
		more map[int]*node
	}
	const length = 50_000
	list := new(node)
	for range length {
		list = &node{next: &node{more: map[int]*node{0: list}}}
	}
	defer debug.SetMaxStack(debug.SetMaxStack(256 << 10))
	n := 0
	for list = load(t, save(t, list), zero[node]); list.next != nil; list = list.next.more[0] {
		n++
	}
	if n != length {
		t.Errorf("the list has %d nodes, want %d", n, length)
	}
}

// skipping has skipped fields that refer to saved objects. testdata/skipping1.bin has the state that changeSkipping
// leaves, in version 1.
type skipping struct {
	source   *rand.PCG
	random   *rand.Rand `lockstep:"-"`
	counts   map[int]int
	size     func() int `lockstep:"-"`
	total    *big.Int
	limits   map[int]int
	one, two *item
}

var defaultTotal, defaultLimits = big.NewInt(1), map[int]int{1: 1}

func newSkipping() *skipping {
	source, counts, shared := rand.NewPCG(1, 2), map[int]int{0: 0}, new(item)
	return &skipping{source, rand.New(source), counts, func() int { return len(counts) }, defaultTotal, defaultLimits,
		shared, shared}
}

func changeSkipping(s *skipping) {
	s.random.Uint64()
	s.counts[1] = 1
	s.total = big.NewInt(2)
	s.limits = map[int]int{}
	s.one, s.two = &item{id: 1}, &item{id: 2}
}

func TestSkippedFieldsStayValid(t *testing.T) {
	version1, err := os.ReadFile("testdata/skipping1.bin")
	if err != nil {
		t.Fatal(err)
	}
	old := newSkipping()
	current := saveAfter(t, own, old, func() { changeSkipping(old) })
	next := old.random.Uint64()

	for _, data := range [][]byte{version1, current} {
		p := load(t, data, newSkipping)
		if p.random.Uint64() != next || p.size() != 2 {
			t.Error("a skipped field refers to an object that was replaced")
		}
		if defaultTotal.Int64() != 1 || len(defaultLimits) != 1 || p.total.Int64() != 2 || len(p.limits) != 0 {
			t.Errorf("the defaults are %v and %v, and the state has %v and %v",
				defaultTotal, defaultLimits, p.total, p.limits)
		}
		if p.one.id != 1 || p.two.id != 2 {
			t.Errorf("two objects were loaded into one: %v, %v", p.one, p.two)
		}
	}
}

// lossy has a marshaler that is not needed, and omits a field.
type lossy struct{ shown, hidden int }

func (*lossy) MarshalText() ([]byte, error) { return nil, nil }
func (*lossy) UnmarshalText([]byte) error   { return nil }

// indexed needs its marshaler, which adds to what it finds.
type indexed struct {
	text   string
	length int `lockstep:"-"`
}

func (x *indexed) MarshalBinary() ([]byte, error) { return []byte(x.text), nil }

func (x *indexed) UnmarshalBinary(data []byte) error {
	if x.text += string(data); x.text == "invalid" {
		return errors.New("it is invalid")
	}
	x.length = len(x.text)
	return nil
}

type promoted struct {
	indexed
	other int
}

func TestMarshalersAreUsedWhereNeeded(t *testing.T) {
	type program struct {
		lossy    lossy
		promoted promoted
	}
	old := program{lossy{1, 2}, promoted{indexed{"old", 3}, 4}}
	got := load(t, save(t, &old), func() *program { return &program{promoted: promoted{indexed{"New's", 5}, 6}} })
	if *got != old {
		t.Errorf("got %v, want %v", *got, old)
	}
}

func FuzzLoad(f *testing.F) {
	data := save(f, newSample())
	random := rand.New(rand.NewPCG(1, 0))
	for range 300 {
		changed := bytes.Clone(data)
		changed[random.IntN(len(data))] ^= 1 << random.IntN(8)
		f.Add(changed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var s sample
		start := starting(own, func() any { return &s })
		if err := newLoader(data, 1<<20).run(start); err == nil {
			newWriter(start(), nil).walk(&s) // follows every pointer
		}
	})
}

func TestTruncatedStateFails(t *testing.T) {
	data := save(t, newSample())
	for n := range data {
		if Load(data[:n], starting(own, func() any { return new(sample) })) == nil {
			t.Fatalf("%d of %d bytes load", n, len(data))
		}
	}
}

package image

import (
	"bytes"
	"database/sql"
	"errors"
	"io"
	"log"
	"log/slog"
	"math/big"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

type auditLogger struct{ lines int }

type stamp time.Time

type tagged struct {
	sizeCache int
	cache     int `lockstep:"-"`
}

type message struct{ sizeCache int32 }

func (*message) ProtoReflect() {}

// set is a library's container around a Go map.
type set struct{ items map[int]bool }

func (s *set) Len() int { return len(s.items) }

func (s *set) Each(visit func(int)) {
	for item := range s.items {
		visit(item)
	}
}

func TestRuleOnValues(t *testing.T) {
	now := time.Now()
	east := time.FixedZone("A", 60)
	long := bytes.Repeat([]byte("a"), hashedLength)
	numbers := map[int]bool{}
	for i := range 100 {
		numbers[i] = true
	}

	for _, c := range []struct {
		name   string
		a, b   any
		differ bool
	}{
		{name: "own logger", a: auditLogger{1}, b: auditLogger{2}, differ: true},
		{name: "logger", a: log.New(io.Discard, "a", 0), b: log.New(io.Discard, "b", 0)},
		{name: "logger's value", a: slog.String("k", "ab"), b: slog.String("k", "ac"), differ: true},
		{name: "value of SQL", a: sql.NullString{String: "a"}, b: sql.NullString{String: "b"}, differ: true},
		{name: "tag", a: tagged{cache: 1}, b: tagged{cache: 2}},
		{name: "own size cache", a: tagged{sizeCache: 1}, b: tagged{sizeCache: 2}, differ: true},
		{name: "message's size cache", a: message{1}, b: message{2}},
		{name: "nil and empty", a: [][]byte{nil}, b: [][]byte{{}}},
		{name: "nil and its text", a: []*string{nil}, b: []*string{&nilImage.Text}, differ: true},
		{name: "keys of channels", a: map[int]chan int{1: nil}, b: map[int]chan int{2: nil}, differ: true},
		{name: "errors", a: []error{errors.New("EOF")}, b: []error{errors.Join(io.EOF)}},
		{name: "local time", a: now, b: now.UTC()},
		{name: "defined time", a: stamp(now), b: stamp(now.Round(0))},
		{name: "offset", a: now.UTC(), b: now.In(east), differ: true},
		{name: "name of an offset", a: now.In(time.FixedZone("", 60)), b: now.In(east)},
		{name: "big float", a: big.NewFloat(1), b: big.NewFloat(1 + 1e-14), differ: true},
		{name: "long bytes", a: append(long[:hashedLength:hashedLength], 1),
			b: append(long[:hashedLength:hashedLength], 2), differ: true},
		{name: "many numbers", a: make([]int, hashedLength), b: append(make([]int, hashedLength-1), 1), differ: true},
		{name: "type of a key", a: map[any]int{1: 1}, b: map[any]int{1.0: 1}, differ: true},
		{name: "type of a key in a sync.Map", a: syncMap(1, 1), b: syncMap(int64(1), 1), differ: true},
		{name: "equal keys", a: map[*int]int{new(int): 1, new(int): 2}, b: map[*int]int{new(int): 2, new(int): 1}},
	} {
		if found := distinct(t, ownRule(), c.a, c.b); (len(found) > 0) != c.differ {
			t.Errorf("%s: found %v", c.name, found)
		}
	}

	if found := distinct(t, &Rule{}, &set{numbers}, &set{numbers}); len(found) > 0 {
		t.Errorf("a library's set differs from itself: %v", found)
	}
}

type server struct {
	machine  *machine
	requests int
	done     chan bool
}

type machine struct {
	mu      sync.Mutex
	server  *server
	applied int
	stats   struct{ hits int }
	cache   map[string]*thing
	queue   []int
	buffer  bytes.Buffer
}

func (*machine) Apply()    {}
func (*machine) Snapshot() {}
func (*machine) Restore()  {}

func TestSkipOwnLoggers(t *testing.T) {
	r := ownRule()
	r.SkipOwnLoggers = true
	m, s := r.Read(&struct{ log auditLogger }{auditLogger{1}})
	if len(m.Parts) > 0 || !slices.Equal(s.Local, []string{"image.auditLogger"}) {
		t.Errorf("got %v, and the local types %q", m, s.Local)
	}
}

func TestFieldsAndLatentDifferences(t *testing.T) {
	for _, c := range []struct {
		changed     *machine
		path, field string
		scalar      bool
	}{
		{changed: &machine{applied: 1}, path: ".applied", field: "machine.applied", scalar: true},
		{changed: &machine{stats: struct{ hits int }{1}}, path: ".stats.hits", field: "machine.stats", scalar: true},
		{changed: &machine{queue: []int{1}}, path: ".queue[0]", field: "machine.queue"},
		{changed: &machine{buffer: *bytes.NewBufferString("a")}, path: ".buffer", field: "machine.buffer"},
	} {
		found := distinct(t, ownRule(), &machine{}, c.changed)
		if len(found) != 1 || found[0].Path != c.path || found[0].Field != c.field || found[0].Scalar != c.scalar {
			t.Errorf("%s: found %+v", c.path, found)
		}
	}

	other := &Rule{Modules: []string{thisPackage}, Package: thisPackage + "/cmd"}
	found := distinct(t, other, []*server{{requests: 1}}, []*server{{requests: 2}})
	if len(found) != 1 || found[0].Field != "image.server.requests" || found[0].Scalar {
		t.Errorf("in a list, from another package: found %+v", found)
	}

	variables := func(n int) *Image {
		m, _ := ownRule().Read(&n)
		return Join([]Part{{".counter", m}})
	}
	if found = Distinct(variables(1), variables(2)); len(found) != 1 || found[0].Field != "counter" || !found[0].Scalar {
		t.Errorf("in a variable: found %+v", found)
	}
}

func TestMarks(t *testing.T) {
	local := []string{thisPackage + "..hits", thisPackage + ".machine.queue", thisPackage + ".server"}
	r := ownRule(append([]string{thisPackage + ".machine", thisPackage + ".other.applied"}, local...)...)
	base, survey := r.Read(&machine{server: &server{}})
	if !slices.Equal(survey.Marked, local) {
		t.Errorf("met %q", survey.Marked)
	}

	for name, c := range map[string]struct {
		changed          *machine
		image, markedSum bool
	}{
		"collaborator":      {changed: &machine{server: &server{machine: &machine{}, requests: 1, done: nil}}},
		"field":             {changed: &machine{server: &server{}, queue: []int{1}}, markedSum: true},
		"unnamed struct":    {changed: &machine{server: &server{}, stats: struct{ hits int }{1}}, markedSum: true},
		"root that's named": {changed: &machine{server: &server{}, applied: 1}, image: true},
	} {
		m, s := r.Read(c.changed)
		if (m.Sum != base.Sum) != c.image || (s.MarkedSum != survey.MarkedSum) != c.markedSum {
			t.Errorf("%s: found %v, and the sums %x and %x", name, Distinct(base, m), survey.MarkedSum, s.MarkedSum)
		}
	}
}

func TestReplyDoesNotEnterTheMachine(t *testing.T) {
	r := ownRule()
	if r.Reply(&server{machine: &machine{applied: 1}}).Sum != r.Reply(&server{machine: &machine{applied: 2}}).Sum {
		t.Error("the machine is compared")
	}
	if r.Reply(&server{requests: 1}).Sum == r.Reply(&server{requests: 2}).Sum {
		t.Error("the reply is not compared")
	}
}

func TestLockThatStaysHeldIsRemembered(t *testing.T) {
	m := &machine{applied: 1, cache: nil}
	m.mu.Lock()
	r := &Rule{Package: thisPackage}
	if got, _ := r.Read(m); !strings.Contains(got.String(), "applied: 1") {
		t.Errorf("got %v", got)
	}

	attempts := 0
	r.compiled().read(nil, func(w *walker) *Image {
		attempts++
		return w.walkAny(m)
	})
	if attempts != 1 {
		t.Errorf("the next walk took %d attempts", attempts)
	}
}

func TestDistinctBoundsEachKind(t *testing.T) {
	busy := &machine{queue: make([]int, 1000), buffer: *bytes.NewBufferString("a")}
	found := distinct(t, ownRule(), &machine{}, busy)
	if len(found) != MaxOfKind+1 || kindsOf(found) != "x.buffer x.queue[*]" {
		t.Errorf("found %d: %s", len(found), kindsOf(found))
	}

	found = distinct(t, ownRule(), []string{"a", "b", "c"}, []string{"b", "c"})
	if len(found) != 1 || found[0].Path != "[0]" || found[0].After != nil {
		t.Errorf("for one lost element: found %+v", found)
	}
}

func chain(length int, last string) *thing {
	first := &thing{name: last}
	for range length - 1 {
		first = &thing{next: first}
	}
	return first
}

func TestLongLists(t *testing.T) {
	found := distinct(t, ownRule(), chain(20_000, "a"), chain(20_000, "b"))
	if len(found) != 1 || found[0].Kind != ".name" || len(found[0].Path) > 200 {
		t.Errorf("found %d differences: %.300s", len(found), kindsOf(found))
	}

	if !longtest.Enabled() {
		return
	}
	defer func() {
		if p := recover(); p != (TooLarge{}) {
			t.Errorf("a list that could overflow the stack: got %v", p)
		}
	}()
	ownRule().Read(chain(maxDepth/2+2, "a"))
}

func TestPointersToThemselves(t *testing.T) {
	type pointer *pointer
	var p pointer
	var box any
	p, box = &p, &box
	for _, value := range []any{p, box} {
		if found := distinct(t, ownRule(), value, value); len(found) > 0 {
			t.Errorf("found %v", found)
		}
	}
}

func TestCollectionThatItsElementsHoldIsWalkedOnce(t *testing.T) {
	twice := map[string]any{}
	twice["a"], twice["b"] = twice, twice
	if m, _ := ownRule().Read(twice); len(m.Parts) != 2 || len(m.Parts[1].Parts) > 0 {
		t.Errorf("got %v", m)
	}

	// A walk of the list for each element would pass MaxParts.
	type peer struct{ all []*peer }
	peers := make([]*peer, 2000)
	for i := range peers {
		peers[i] = &peer{peers}
	}
	if m, _ := ownRule().Read(peers); len(m.Parts) != len(peers) {
		t.Errorf("got %v", m)
	}
}

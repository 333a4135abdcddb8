package state

import (
	"container/list"
	"errors"
	"log"
	"math/big"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"sort"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"weak"
)

// saveAfter starts a program with the state old, calls run, and returns the saved state.
func saveAfter(t *testing.T, c Config, old any, run func()) []byte {
	t.Helper()
	start := starting(c, func() any { return old })()
	start.Settle()
	run()
	data, err := saveWhole(start, Moment{})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// upgrade is like saveAfter, but returns a function that loads the saved state into next.
func upgrade(t *testing.T, c Config, old any, run func()) (load func(next any, dropped ...string) error) {
	t.Helper()
	data := saveAfter(t, c, old, run)
	return func(next any, dropped ...string) error {
		c.Dropped = dropped
		return Load(data, starting(c, func() any { return next }))
	}
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

// variables stands for the package variables of a program.
type variables struct {
	boxed    any
	table    map[string][]int
	queue    chan *item
	current  atomic.Pointer[item]
	cache    sync.Map
	recent   *list.List
	rows     []item
	function func() int
	state    *fields[any, int]

	mu       sync.Mutex
	once     sync.Once
	pool     sync.Pool
	word     *regexp.Regexp
	replacer *strings.Replacer
	logger   *log.Logger
	started  time.Time
	amount   *big.Int
	sentinel error
}

func newVariables() *variables {
	v := &variables{boxed: box[any]{&item{}}, table: map[string][]int{"a": {2, 1}, "b": nil, "c": {3}},
		queue: make(chan *item, 1), recent: list.New(), rows: make([]item, 3), state: both[any](nil, 0),
		word: regexp.MustCompile(`\w+`), replacer: strings.NewReplacer("a", "b"), logger: log.New(os.Stderr, "", 0),
		started: time.Now().In(time.FixedZone("Z", 60)), amount: big.NewInt(1), sentinel: errors.New("sentinel")}
	v.queue <- &item{}
	v.current.Store(&item{})
	v.cache.Store(1, &item{})
	v.recent.PushBack(1)
	return v
}

func TestPackageVariables(t *testing.T) {
	const changed, shared = "variable p.v has changed", "fields.a points to data of the package variable p.v"
	for _, c := range []struct {
		name, err string
		run       func(v *variables)
	}{
		{"interface", changed, func(v *variables) { v.boxed.(box[any]).value.(*item).name = "a" }},
		{"map entry", changed, func(v *variables) { v.table["d"] = nil }},
		{"swapped entries", changed, func(v *variables) { v.table["a"], v.table["c"] = v.table["c"], v.table["a"] }},
		{"sort", changed, func(v *variables) { sort.Ints(v.table["a"]) }},
		{"receive", changed, func(v *variables) { <-v.queue }},
		{"close", changed, func(v *variables) { close(v.queue) }},
		{"queued value", changed, func(v *variables) { i := <-v.queue; i.id++; v.queue <- i }},
		{"atomic pointer", changed, func(v *variables) { v.current.Load().id++ }},
		{"sync.Map", changed, func(v *variables) { i, _ := v.cache.Load(1); i.(*item).id++ }},
		{"library", changed, func(v *variables) { v.recent.Front().Value = 2 }},
		{"function", changed, func(v *variables) { v.function = func() int { return 0 } }},
		{"once", changed, func(v *variables) { v.once.Do(func() {}) }},
		{"sentinel", shared, func(v *variables) { v.state.a = v.current.Load() }},
		{"row", shared, func(v *variables) { v.state.a = map[*item]int{&v.rows[2]: 1} }},
		{"state", "", func(v *variables) { v.state.b++ }},
		{"shared values", "", func(v *variables) { v.state.a = []any{v.rows, v.table, v.amount, v.word, v.started} }},
		{"harmless", "", func(v *variables) {
			v.mu.Lock()
			v.pool.Put(new(int))
			v.word.MatchString(v.replacer.Replace(v.started.String()))
			v.cache.Load(2)
			v.queue <- <-v.queue
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			v := newVariables()
			config := Config{Packages: own.Packages, Types: []any{(*item)(nil), (*big.Int)(nil), (*regexp.Regexp)(nil)},
				Variables: []Variable{{Name: "p.unchanged", Pointer: newVariables()},
					{Name: "p.v", Pointer: v, Definition: "first"}}}
			data := saveAfter(t, config, v.state, func() { c.run(v) })

			// The new version has other values in the variable, so the state cannot share them.
			next := newVariables()
			next.current.Load().id++
			next.rows[0].id++
			config.Variables = []Variable{{Name: "p.v", Pointer: next, Definition: "changed"}}
			load := func(state any, dropped ...string) error {
				config.Dropped = dropped
				return Load(data, starting(config, func() any { return state }))
			}
			expectError(t, load(new(fields[any, int])), c.err)
			expectError(t, load(new(fields[any, int]), "p.v"), "")
			expectError(t, load(new(fields[any, int]), "p.*"), "")
		})
	}
}

func TestSentinelInAnEmptyInterface(t *testing.T) {
	sentinel := errors.New("sentinel")
	config := Config{Packages: own.Packages, Variables: []Variable{{Name: "p.err", Pointer: &sentinel}}}
	old, next := only[any](nil), only[any](nil)
	load := upgrade(t, config, old, func() { old.a = sentinel })
	sentinel = errors.New("sentinel")
	if expectError(t, load(next), ""); next.a != any(sentinel) {
		t.Errorf("the state has %v, which is not the variable's value", next.a)
	}
}

func TestUnusedSyncMapIsWatched(t *testing.T) {
	var registry struct{ shards [2]sync.Map }
	config := Config{Packages: own.Packages,
		Variables: []Variable{{Name: "p.registry", Pointer: &registry, Library: true}}}
	expectError(t, upgrade(t, config, only(1), func() { registry.shards[1].Load("k") })(only(0)), "")

	registry.shards = [2]sync.Map{}
	expectError(t, upgrade(t, config, only(1), func() { registry.shards[1].Store("k", 1) })(only(0)),
		"p.registry has changed")
}

func TestUnusedPoolMayChange(t *testing.T) {
	var pool sync.Pool
	config := Config{Packages: own.Packages, Variables: []Variable{{Name: "p.pool", Pointer: &pool}}}
	expectError(t, upgrade(t, config, only(1), func() { pool.Put(new(int)) })(only(0)), "")
}

func TestZeroThatDiffersFromNewIsData(t *testing.T) {
	type idOnly struct{ id int }
	old := both(item{name: "a"}, map[int]int{1: 1})
	load := upgrade(t, own, old, func() { old.a.name = ""; clear(old.b) })
	expectError(t, load(new(onlyA[item])), "fields.b has changed from New's value to zero")
	expectError(t, load(new(onlyA[item]), "fields.b"), "")
	expectError(t, load(both(idOnly{id: 1}, map[int]int{})), "item.name has changed from New's value to zero")
	expectError(t, upgrade(t, own, both(1, map[int]int{}), func() {})(only(0)), "")
}

func TestMarshaledValuesKeepTheirModes(t *testing.T) {
	longest := regexp.MustCompile("^a|ab")
	longest.Longest()
	old := both([]*regexp.Regexp{regexp.MustCompile("^a|ab"), regexp.MustCompilePOSIX("^a|ab"), longest},
		new(big.Float).SetPrec(7).SetMode(big.ToZero).SetFloat64(0.1))
	got := load(t, save(t, old), zero[fields[[]*regexp.Regexp, *big.Float]])
	for i, re := range got.a {
		if g, w := re.FindAllString("ab\na", -1), old.a[i].FindAllString("ab\na", -1); !reflect.DeepEqual(g, w) {
			t.Errorf("expression %d finds %q, want %q", i, g, w)
		}
	}
	if !reflect.DeepEqual(got.b, old.b) {
		t.Errorf("got %#v, want %#v", *got.b, *old.b)
	}
}

func TestRootArrayLosesItsTrailingValues(t *testing.T) {
	old := &[4]int{5, 5, 5, 5}
	data := saveAfter(t, own, old, func() { clear(old[2:]) })
	if got := load(t, data, func() *[4]int { return &[4]int{5, 5, 5, 5} }); *got != *old {
		t.Errorf("got %v, want %v", *got, *old)
	}
}

func ascending(a, b int) bool  { return a < b }
func descending(a, b int) bool { return a > b }

// A container's data depends on its comparison, which a field of the state's own struct usually does not decide.
func TestOnlyOwnFunctionsMayChange(t *testing.T) {
	type set struct {
		items []int
		less  func(a, b int) bool
	}
	create := func(own, deep func(a, b int) bool) *fields[func(a, b int) bool, *set] {
		return both(own, &set{less: deep})
	}
	old := create(ascending, ascending)
	load := upgrade(t, own, old, func() { old.b.items = []int{1, 2} })

	next := create(descending, ascending)
	expectError(t, load(next), "")
	if next.a(1, 2) || !next.b.less(1, 2) || len(next.b.items) != 2 {
		t.Errorf("the loaded state has other functions than New, or the items %v", next.b.items)
	}
	expectError(t, load(create(ascending, descending)), "set.less holds a func(int, int) bool, which cannot be saved, "+
		"and which may behave differently")
	expectError(t, load(create(ascending, nil)), "does not set in the same place")
	expectError(t, load(create(ascending, descending), "set.less"), "")
}

func TestBaselineKeepsNoObjectAlive(t *testing.T) {
	type link struct{ next *link }
	state := only(&link{next: new(link)})
	first := weak.Make(state.a)
	start := starting(own, func() any { return state })()
	start.Settle()

	state.a = state.a.next
	runtime.GC()
	if first.Value() != nil {
		t.Error("the head of the queue is still alive")
	}
	if _, err := Save(start, Moment{}); err != nil {
		t.Error(err)
	}
}

func TestNilPointerToATypeLargerThanMemory(t *testing.T) {
	type mapped = *[1<<48 - 1]byte
	load := upgrade(t, own, both(7, mapped(nil)), func() {})

	next := both(0, mapped(nil))
	expectError(t, load(next), "")
	if next.a != 7 {
		t.Errorf("got %d, want 7", next.a)
	}
	expectError(t, load(new(onlyA[int])), "")
}

func TestUnreadVariableMayVaryButNotChange(t *testing.T) {
	key := 1
	config := Config{Packages: own.Packages, Variables: []Variable{{Name: "p.key", Pointer: &key, Library: true}}}
	withAnotherKey := func(run func()) error {
		load := upgrade(t, config, only(1), run)
		key++
		return load(only(0))
	}
	expectError(t, withAnotherKey(func() {}), "p.key depends on the time or on randomness")

	config.Unread = []string{"p.key"}
	expectError(t, withAnotherKey(func() {}), "")
	expectError(t, withAnotherKey(func() { key++ }), "p.key has changed")
}

func TestFormerHazardNeedsTheSameSource(t *testing.T) {
	create := func() any { return only(1) }
	config := Config{Packages: own.Packages, Build: "first", Source: "first", FormerHazards: []string{"z.hash"}}
	start := starting(config, create)()
	start.Settle()
	data, err := saveWhole(start, Moment{Losses: []Loss{{Name: "z.hash", Text: "z hashes"}}})
	expectError(t, err, "")
	expectError(t, Load(data, starting(config, create)), "")

	config.Build, config.Source = "second", "second"
	expectError(t, Load(data, starting(config, create)), "z hashes")
}

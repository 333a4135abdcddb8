//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"cmp"
	"container/heap"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

type status int8

// listing returns a configuration in which iota counts the named constants of status.
func listing(names string, edits ...func(*Constant)) Config {
	enum := Enum{Type: ".status"}
	for i, name := range strings.Fields(names) {
		c := Constant{Name: name, Value: int64(i), Kind: Listed}
		if name == "numStates" {
			c.Kind = Sentinel
		}
		for _, edit := range edits {
			edit(&c)
		}
		enum.Constants = append(enum.Constants, c)
	}

	c := own
	c.Types = []any{(*status)(nil)}
	c.Meaning = Meaning{Enums: []Enum{enum}}.Encode()
	return c
}

func asFlag(c *Constant) {
	c.Value = 1 << c.Value
	c.Flag = true
}

func times(factor int64, kind ConstantKind) func(*Constant) {
	return func(c *Constant) {
		c.Value = (c.Value + 1) * factor
		c.Kind = kind
	}
}

func withMigration(c Config, method any) Config {
	c.Version = 2
	c.Migrations = []Migration{{From: 1, Method: method}}
	return c
}

// saveFilled saves a state whose methods have given it the value at filled.
func saveFilled(t *testing.T, c Config, filled any) []byte {
	v := reflect.ValueOf(filled).Elem()
	root := reflect.New(v.Type())
	return saveAfter(t, c, root.Interface(), func() { root.Elem().Set(v) })
}

// expectOutcome loads data into a zero value of like's type. want matches "refused: ERROR" or "passed: WARNINGS".
func expectOutcome(t *testing.T, c Config, data []byte, like any, want string) {
	t.Helper()
	start := starting(c, reflect.New(reflect.TypeOf(like).Elem()).Interface)()
	err := Load(data, func() *Baseline { return start })
	got := "passed: " + strings.Join(start.Warnings(), "; ")
	if err != nil {
		got = "refused: " + err.Error()
	}
	if !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("got %s, want %s", got, want)
	}
}

const silent = "^passed: $"

func TestEditedConstants(t *testing.T) {
	abc, flags := listing("A B C"), listing("A B C", asFlag)
	tens := listing("A B", times(10, Scaled))
	for _, c := range []struct {
		name      string
		old, next Config
		stored    status
		want      string
	}{
		{"inserted", abc, listing("A X B C"), 2, `refused: onlyA.a .*\(C was 2 and is now 3\).*old \*struct{}`},
		{"inserted after the value", abc, listing("A B X C"), 1, silent},
		{"appended", abc, listing("A B C D"), 2, silent},
		{"renamed", abc, listing("A X C"), 1, silent},
		{"renamed in a longer list", abc, listing("A B X Y"), 2, "passed: .*C is gone and its 2 is now X"},
		{"removed", abc, listing("A C"), 1, "refused: .*B is gone and its 1 is now C"},
		{"last removed", abc, listing("A B"), 2, "passed: .*C was 2 and is gone"},
		{"sentinel", listing("A numStates"), listing("A B numStates"), 0, silent},
		{"stored sentinel", listing("A numStates"), listing("A B numStates"), 1, "refused: .*numStates"},
		{"flag", flags, listing("A B X C", asFlag), 5, `refused: .*\(C was 4 and is now 8\)`},
		{"other flags", flags, listing("A B X C", asFlag), 3, silent},
		{"both swapped flags", flags, listing("B A C", asFlag), 3, silent},
		{"negative", listing("A", times(-1, Listed)), listing("X A", times(-1, Listed)), -1, "refused: "},
		{"setting", listing("A", times(10, Setting)), listing("A", times(20, Setting)), 10, silent},
		{"setting takes another's number", listing("A B", times(10, Setting)), listing("A B", times(20, Setting)), 20, silent},
		{"setting of an earlier release", listing("A", times(10, Literal)), listing("A", times(20, Setting)), 10, silent},
		{"written and swapped", listing("A B", times(1, Literal)), listing("B A", times(1, Literal)), 1,
			`refused: onlyA.a .*A was 1 and is now 2.*restore the old numbers.*//lockstep:drop onlyA.a.constants$`},
		{"written and displaced", listing("A B", times(1, Literal)), listing("B", times(1, Literal)), 1,
			"refused: .*A is gone and its 1 is now B"},
		{"default", listing("A", times(1, Derived)), listing("X A", times(1, Derived)), 1, silent},
		{"written out", listing("A", times(1, Literal)), listing("X A", times(1, Literal)), 1, "refused: .*A was 1"},
		{"written list", listing("A B", times(1, Literal)), listing("A B", times(10, Literal)), 2, "refused: .*B was 2"},
		{"written list is cut", listing("A B", times(1, Literal)), listing("A", times(1, Literal)), 2, "passed: .*gone"},
		{"written list is renamed", listing("A B", times(1, Literal)), listing("A X Y", times(1, Literal)), 2, silent},
		{"rescaled", tens, listing("A B", times(20, Scaled)), 20, "refused: "},
		{"inserted among tens", tens, listing("A X B", times(10, Scaled)), 20, "refused: "},
		{"earlier release", own, abc, 1, "passed: .*saves no constants.*state.status"},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectOutcome(t, c.next, saveFilled(t, c.old, only(c.stored)), only(c.stored), c.want)
		})
	}
}

// The module shop may have a package shop/workshop.
func TestConstantsOfPackageThatEndsLikeTheProgram(t *testing.T) {
	path := own.ownPackage()
	imported := func(c Config) Config {
		meaning := decodeMeaning(c.Meaning)
		meaning.Enums[0].Type = path + ".status"
		c.Meaning = meaning.Encode()
		c.Packages = []string{path, "state"}
		return c
	}

	state := only(status(0))
	expectOutcome(t, imported(listing("X A")), saveFilled(t, imported(listing("A")), state), state, "refused")
}

type hookedStatus struct {
	status status
	format func()
}

func (h *hookedStatus) MarshalBinary() ([]byte, error) { return []byte{byte(h.status)}, nil }
func (h *hookedStatus) UnmarshalBinary(b []byte) error { h.status = status(b[0]); return nil }

func TestRenumberedValuesAreFound(t *testing.T) {
	queue := make(chan status, 1)
	queue <- 0
	synced := new(sync.Map)
	synced.Store("key", status(0))
	type ring struct {
		next   *ring
		status status
	}
	cycle := new(ring)
	cycle.next = cycle

	for _, c := range []struct {
		name        string
		state, into any
		want        string
	}{
		{name: "key", state: only(map[status]int{0: 1}), want: "refused"},
		{name: "nested", state: only(map[int][][1]*status{1: {{new(status)}}}), want: "refused"},
		{name: "trailing zero", state: only([]status{2, 0}), want: "refused"},
		{name: "interface", state: only([]any{1, status(0)}), want: "refused"},
		{name: "channel", state: only(queue), want: "refused"},
		{name: "sync.Map", state: only(synced), want: "refused"},
		{name: "cycle", state: only(cycle), want: "refused: ring.status"},
		{name: "widened", state: only(status(1)), into: only(0), want: "refused"},
		{name: "spare capacity", state: only([]status{2, 1, 0}[:1]), want: silent},
		{name: "added field", state: only(status(2)), into: &struct{ a, b status }{}, want: silent},
		{name: "no value has the type", state: only([]byte(`{"status":1}`)), want: "passed: .*without their type"},
		{name: "hook", state: only(hookedStatus{status: 1}), want: "passed: .*if hookedStatus.MarshalBinary saves"},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectOutcome(t, listing("B A C"), saveFilled(t, listing("A B C"), c.state), cmp.Or(c.into, c.state), c.want)
		})
	}
}

func TestMigrationOfConstants(t *testing.T) {
	type state = onlyA[[]status]
	assign := func(values ...status) any {
		return func(s *state, _ *struct{}) error { s.a = values; return nil }
	}

	data := saveFilled(t, listing("A B"), only([]status{0, 1}))
	for _, c := range []struct {
		name, constants string
		method          any
		want            string
	}{
		{"in place", "X A B", assign(1, 2), silent},
		{"swapped in place", "B A", assign(1, 0), "passed: "},
		{"for another edit", "X A B", assign(0, 1), "refused: .*has a migration from version 1 already"},
		{"for another edit, which removes a value", "X A B", assign(1), "passed: .*check that"},
		{"in part", "X A B", assign(0, 2), "passed: .*check that"},
		{"removed constant", "B", assign(0, 0), "passed: .*check that"},
		{"converted", "X A B", func(s *state, _ *oldA[[]int]) error { s.a = []status{1, 2}; return nil }, silent},
		{"copied", "X A B", func(s *state, old *oldA[[]status]) error { s.a = old.a; return nil }, "refused: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			expectOutcome(t, withMigration(listing(c.constants), c.method), data, new(state), c.want)
		})
	}
}

// These migrations copy the old numbers to a place that the upgrade cannot compare with the saved one.
func TestMigrationMovesConstants(t *testing.T) {
	const want = `passed: .*\(B was 1 and is now 2\): check that the migration converts them`
	old, next := listing("A B"), listing("X A B")

	type renamed struct{ b status }
	rename := func(s *renamed, old *oldA[status]) error { s.b = old.a; return nil }
	expectOutcome(t, withMigration(next, rename), saveFilled(t, old, only(status(1))), new(renamed), want)

	copyWhole := func(s, old *[]status) error { *s = *old; return nil }
	expectOutcome(t, withMigration(next, copyWhole), saveFilled(t, old, &[]status{1}), new([]status), want)
}

// rankLess is the comparison of the version that is running.
var rankLess func(a, b int) bool

type ranking []int

func (r ranking) Len() int           { return len(r) }
func (r ranking) Less(i, j int) bool { return rankLess(r[i], r[j]) }
func (r ranking) Swap(i, j int)      { r[i], r[j] = r[j], r[i] }

type rankHeap []int

func (h rankHeap) Len() int           { return len(h) }
func (h rankHeap) Less(i, j int) bool { return ranking(h).Less(i, j) }
func (h rankHeap) Swap(i, j int)      { ranking(h).Swap(i, j) }
func (*rankHeap) Push(any)            {}
func (*rankHeap) Pop() any            { return nil }

func comparing(typ, hash string) Config {
	c := own
	c.Meaning = Meaning{Comparisons: []Comparison{{Type: "." + typ, Name: typ + ".Less", Hash: hash}}}.Encode()
	return c
}

func TestEditedOrder(t *testing.T) {
	greater := func(a, b int) bool { return a > b }
	for _, c := range []struct {
		name, typ        string
		state, migration any
		less             func(a, b int) bool
		unsorted         map[string]string
		want             string
	}{
		{name: "sorted", state: only(ranking{1, 2, 3}), less: greater, want: "refused: onlyA.a was in order.*sort it"},
		{name: "in a map", state: only(map[int]ranking{1: {1}, 2: {1, 2}}), less: greater, want: "refused"},
		{name: "never sorted", state: only(ranking{1, 3, 2}), less: greater, want: "passed: .*not in order"},
		{name: "one sorted by chance", state: only([]ranking{{1, 2}, {2, 1}}), less: greater, want: "passed: "},
		{name: "in the order of arrival", state: only(ranking{1, 2}), less: greater, want: "passed: .*not in order",
			unsorted: map[string]string{"onlyA.a": "ranking"}},
		{name: "another is in the order of arrival", state: only(ranking{1, 2}), less: greater, want: "refused",
			unsorted: map[string]string{"onlyA.a": "rankHeap", "onlyA.b": "ranking"}},
		{name: "same order", state: only(ranking{1, 1, 2}), less: func(a, b int) bool { return a <= b }, want: silent},
		{name: "one item", state: only(ranking{1}), less: greater, want: silent},
		{name: "panic", state: only(ranking{1, 2}), want: "refused: .*panics"},
		{name: "too long", state: only(make(ranking, testedPairs+2)), less: greater, want: "passed: .*only a part"},
		{name: "not testable", state: only([]int{1, 2}), less: greater, want: "passed: ranking.Less has changed"},
		{name: "heap", typ: "rankHeap", state: only(rankHeap{1, 3, 2}), less: greater, want: "refused: .*heap.Init"},
		{name: "migrated", typ: "rankHeap", state: only(rankHeap{1, 3, 2}), less: greater, want: silent,
			migration: func(s *onlyA[rankHeap], _ *struct{}) error { heap.Init(&s.a); return nil }},
		{name: "migrated for another edit", state: only(ranking{1, 2}), less: greater, want: "refused: .*onlyA.a.order$",
			migration: func(*onlyA[ranking], *struct{}) error { return nil }},
		{name: "not migrated", typ: "rankHeap", state: only(rankHeap{1, 3, 2}), less: greater, want: "refused",
			migration: func(*onlyA[rankHeap], *struct{}) error { return nil }},
	} {
		t.Run(c.name, func(t *testing.T) {
			typ := cmp.Or(c.typ, "ranking")
			rankLess = cmp.Less[int]
			data := saveFilled(t, comparing(typ, "old"), c.state)

			next := comparing(typ, "new")
			next.Unsorted = c.unsorted
			if c.migration != nil {
				next = withMigration(next, c.migration)
			}
			rankLess = c.less
			expectOutcome(t, next, data, c.state, c.want)
		})
	}
}

func TestUneditedOrderCostsLittle(t *testing.T) {
	calls := 0
	rankLess = func(a, b int) bool { calls++; return a < b }
	c, state := comparing("ranking", "same"), only(slices.Repeat(ranking{1}, 100_000))
	expectOutcome(t, c, saveFilled(t, c, state), state, silent)
	if calls > sampledPairs {
		t.Errorf("Less was called %d times", calls)
	}
}

// No later version could correct a Save that runs out of fuel.
func TestCostlyOrderIsTestedInPart(t *testing.T) {
	const perCall = 2*fuelPerPair - 1
	var fuel uint64
	defer func(real func() uint64) { usedFuel = real }(usedFuel)
	usedFuel = func() uint64 { return fuel }
	rankLess = func(a, b int) bool { fuel += perCall; return a < b }

	state := only(make(ranking, testedPairs))
	data := saveFilled(t, comparing("ranking", "old"), state)
	if fuel > sampledPairs*fuelPerPair+perCall {
		t.Errorf("Save has used %d units of fuel", fuel)
	}

	fuel = 0
	expectOutcome(t, comparing("ranking", "new"), data, state, "passed: .*only a part")
	if fuel > testedPairs*fuelPerPair+perCall {
		t.Errorf("Load has used %d units of fuel", fuel)
	}
}

func TestCostlyOrdersShareTheirFuel(t *testing.T) {
	const perCall = 10_000_000
	var fuel uint64
	defer func(real func() uint64) { usedFuel = real }(usedFuel)
	usedFuel = func() uint64 { return fuel }
	rankLess = func(a, b int) bool { fuel += perCall; return a < b }

	long := func() ranking { return make(ranking, 1000) }
	state := only(struct{ A, B, C, D ranking }{long(), long(), long(), long()})
	data := saveFilled(t, comparing("ranking", "old"), state)

	fuel = 0
	expectOutcome(t, comparing("ranking", "new"), data, state, "(?s)passed: .*only a part of the order of \\S*D ")
	if fuel > 2*(orderFuel+perCall) {
		t.Errorf("Load has used %d units of fuel", fuel)
	}
}

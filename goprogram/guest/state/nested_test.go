//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"container/heap"
	"container/list"
	"errors"
	"fmt"
	"math"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// nesting returns the configuration of version 2 of a program with the given migrations.
func nesting(methods ...any) Config {
	c := own
	c.Version = 2
	for _, method := range methods {
		c.Migrations = append(c.Migrations, Migration{From: 1, Method: method})
	}
	return c
}

type tenantBefore struct {
	hook string
	id   int
}

type tenantAfter struct {
	hooks [1]string
	id    int
	runs  int
}

func (t *tenantAfter) migrate(old *struct{ hook string }) error {
	t.hooks[0] = old.hook
	t.runs++
	return nil
}

// places has a T wherever a state can.
type places[T comparable] struct {
	own             T
	array           [2]T
	slice, overlap  []T
	pointer, shared *T
	element         *T
	values          map[string]T
	keys            map[T]int
	byNaN           map[float64]T
	deep            map[int][]box[map[int]T]
	boxed, nested   any
	byAny           map[any]any
	queue           chan T
	synced          sync.Map
	current         atomic.Pointer[T]
	recent          list.List
}

func (p *places[T]) fill(tenant func(n int) T, zero T) {
	p.own, p.array = tenant(1), [2]T{tenant(2), zero}
	p.slice = append(make([]T, 0, 8), tenant(3), tenant(4), zero)
	p.overlap, p.element = p.slice[1:], &p.slice[0]
	p.pointer = new(T)
	*p.pointer = tenant(5)
	p.shared = p.pointer
	p.current.Store(p.pointer)
	p.values = map[string]T{"a": tenant(6), "b": tenant(7)}
	p.keys = map[T]int{tenant(8): 1, tenant(18): 2} // they differ only in the migrated field
	p.byNaN = map[float64]T{math.NaN(): tenant(9)}
	p.deep = map[int][]box[map[int]T]{1: {{map[int]T{2: tenant(10)}}}}
	p.boxed, p.nested = tenant(11), box[any]{tenant(12)}
	p.byAny = map[any]any{tenant(13): tenant(14), 1: 2}
	p.queue = make(chan T, 2)
	p.queue <- tenant(15)
	p.queue <- tenant(16)
	close(p.queue)
	p.synced.Store(tenant(17), tenant(19))
	p.recent.PushBack(tenant(20))
}

func (p *places[T]) String() string {
	var queued, synced []any
	for v := range p.queue {
		queued = append(queued, v)
	}
	for key := range p.synced.Range {
		value, _ := p.synced.Load(key)
		synced = append(synced, key, value)
	}
	isShared := p.pointer == p.shared && p.current.Load() == p.pointer && p.element == &p.slice[0]
	return fmt.Sprint(p.own, p.array, p.slice[:cap(p.slice)], p.overlap, *p.pointer, isShared, p.values, p.keys, p.byNaN,
		p.deep, p.boxed, p.nested, len(p.byAny), queued, synced, p.recent.Front().Value)
}

func TestNestedMigrationRunsOnceForEachValue(t *testing.T) {
	saving := own
	saving.Types = append(slices.Clip(own.Types), (*tenantBefore)(nil))
	old := new(places[tenantBefore])
	data := saveAfter(t, saving, old, func() {
		old.fill(func(n int) tenantBefore { return tenantBefore{fmt.Sprint("h", n), n % 10} }, tenantBefore{})
	})

	config := nesting((*tenantAfter).migrate)
	config.Aliases = map[string]string{".tenantBefore": ".tenantAfter"}
	got, want := new(places[tenantAfter]), new(places[tenantAfter])
	migrated := func(n int) tenantAfter { return tenantAfter{[1]string{fmt.Sprint("h", n)}, n % 10, 1} }
	want.fill(migrated, tenantAfter{runs: 1})

	expectError(t, loadInto(config, data, got), "")
	if t.Failed() {
		return
	}
	if got, want := got.String(), want.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if got.keys[migrated(18)] != 2 || got.byAny[migrated(13)] != migrated(14) {
		t.Errorf("a key is not found in %v or %v", got.keys, got.byAny)
	}
}

func TestNestedMigrationOfAnEmptyStruct(t *testing.T) {
	type state[T any] struct {
		a T
		b []T
		c *T
		d map[int]T
	}
	data := save(t, &state[struct{}]{b: make([]struct{}, 2), c: new(struct{}), d: map[int]struct{}{1: {}}})
	s := new(state[item])
	expectError(t, loadInto(nesting(func(i *item, _ *struct{}) error { i.id++; return nil }), data, s), "")
	if one := (item{id: 1}); !reflect.DeepEqual(s, &state[item]{one, []item{one, one}, &one, map[int]item{1: one}}) {
		t.Errorf("got %v", s)
	}
}

func TestNestedMigrationSkipsSpareCapacity(t *testing.T) {
	type prices struct{ byName map[string]int }
	rows := []prices{{map[string]int{"a": 1}}, {map[string]int{"b": 2}}}
	rows = append(rows[:0], rows[1:]...) // the last element stays behind as a copy

	s := only([]prices(nil))
	toCents := func(p *prices, _ *struct{}) error { p.byName["b"] *= 100; return nil }
	if expectError(t, loadInto(nesting(toCents), save(t, only(rows)), s), ""); s.a[0].byName["b"] != 200 {
		t.Errorf("got %v", s.a)
	}
}

// The lead is loaded before its team, and the members after it.
func TestPartsAreMigratedFirst(t *testing.T) {
	type teamBefore struct {
		lead    *tenantBefore
		members map[int]tenantBefore
		self    *teamBefore
	}
	type team struct {
		all  []tenantAfter
		self *team
	}
	type oldTeam struct {
		lead    *tenantAfter
		members map[int]tenantAfter
	}
	type after struct {
		lead  *tenantAfter
		teams []*team
		count int
	}

	lead := &tenantBefore{"lead", 1}
	old := &teamBefore{lead: lead, members: map[int]tenantBefore{2: {"member", 2}}}
	old.self = old
	data := save(t, &struct {
		lead  *tenantBefore
		teams []*teamBefore
	}{lead, []*teamBefore{old}})

	s := new(after)
	expectError(t, loadInto(nesting(
		func(s *after, _ *struct{}) error { s.count = len(s.teams[0].all); return nil },
		func(m *team, old *oldTeam) error {
			if old.lead != s.lead || m.self != m {
				return errors.New("the pointers are not shared")
			}
			m.all = []tenantAfter{*old.lead, old.members[2]}
			return nil
		},
		(*tenantAfter).migrate), data, s), "")
	if got := fmt.Sprint(s.teams[0].all, s.count); got != "[{[lead] 1 1} {[member] 2 1}] 2" {
		t.Errorf("got %s", got)
	}
}

func TestNestedMigrationReadsAList(t *testing.T) {
	type before struct{ recent list.List }
	type after struct{ last int }
	old := only([]before{{}, {}})
	old.a[1].recent.PushBack(7)

	s := only([]after(nil))
	expectError(t, loadInto(nesting(func(a *after, old *before) error {
		if old.recent.Len() > 0 {
			a.last = old.recent.Remove(old.recent.Back()).(int) + old.recent.Len()
		}
		return nil
	}), save(t, old), s), "")
	if len(s.a) != 2 || s.a[1].last != 7 {
		t.Errorf("got %v", s.a)
	}
}

func TestNestedMigrationInAnUntouchedContainer(t *testing.T) {
	type before = []fields[func(a, b int) bool, tenantBefore]
	type after = []fields[func(a, b int) bool, tenantAfter]
	data := saveAfter(t, own, only(before{{ascending, tenantBefore{"seeded", 1}}}), func() {})

	s := only(after{{a: ascending}})
	keep := func(s *onlyA[after], old *oldA[after]) error { s.a[0].b = old.a[0].b; return nil }
	if expectError(t, loadInto(nesting(keep, (*tenantAfter).migrate), data, s), ""); s.a[0].b.hooks[0] != "seeded" {
		t.Errorf("got %v", s.a[0].b)
	}
}

type listed[T any] struct{ values []T }

func (*listed[T]) LockstepMigration(int) any {
	return func(l *listed[T], old *struct{ value T }) error { l.values = []T{old.value}; return nil }
}

func TestNestedMigrationOfAGenericType(t *testing.T) {
	s := new(fields[listed[int], listed[string]])
	expectError(t, loadInto(nesting(nil), save(t, both(box[int]{1}, box[string]{"a"})), s), "")
	if got := fmt.Sprint(*s); got != "{{[1]} {[a]}}" {
		t.Errorf("got %s", got)
	}
}

func TestNestedMigrationFails(t *testing.T) {
	data := save(t, only(map[item]int{{1, "a"}: 1, {1, "A"}: 2}))
	for want, method := range map[string]any{
		"": func(i *item, _ *struct{}) error { i.name += "!"; return nil },
		"onlyA.a: the migration has made two of its keys equal": func(i *item, _ *struct{}) error {
			i.name = strings.ToLower(i.name)
			return nil
		},
		"the migration of item from version 1 has failed: bad": func(*item, *struct{}) error { return errors.New("bad") },
		"the saved state has no field item.nmae":               func(*item, *struct{ nmae string }) error { return nil },
		"func (i *item) migrate(old *struct { name string })":  func(*item, *struct{ name int }) error { return nil },
	} {
		expectError(t, loadInto(nesting(method), data, only(map[item]int(nil))), want)
	}
}

type itemHeap []item

func (h itemHeap) Len() int           { return len(h) }
func (h itemHeap) Less(i, j int) bool { return h[i].id < h[j].id }
func (h itemHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (*itemHeap) Push(any)            {}
func (*itemHeap) Pop() any            { return nil }

type itemsByID []item

func (s itemsByID) Len() int           { return len(s) }
func (s itemsByID) Less(i, j int) bool { return s[i].id < s[j].id }
func (s itemsByID) Swap(i, j int)      { s[i], s[j] = s[j], s[i] }

func TestNestedMigrationKeepsOrders(t *testing.T) {
	scale := func(by int) any { return func(i *item, _ *struct{}) error { i.id *= by; return nil } }
	repair := func(s *onlyA[itemHeap], _ *struct{}) error { heap.Init(&s.a); return nil }
	data := save(t, only(itemHeap{{id: 1}, {id: 2}, {id: 3}}))

	expectError(t, loadInto(nesting(scale(10)), data, only(itemHeap(nil))), "")
	expectError(t, loadInto(nesting(scale(-1), repair), data, only(itemHeap(nil))), "")
	expectError(t, loadInto(nesting(scale(-1)), data, only(itemHeap(nil))), "onlyA.a was in order")
	expectError(t, loadInto(nesting(scale(-1)), save(t, only(itemsByID{{id: 1}, {id: 2}})), only(itemsByID(nil))),
		"onlyA.a was in order")
}

// hookedItems has a hook that saves the number of its items.
type hookedItems struct {
	items *[]item `lockstep:"-"`
}

func (h *hookedItems) MarshalBinary() ([]byte, error) { return make([]byte, len(*h.items)), nil }

func (h *hookedItems) UnmarshalBinary(data []byte) error {
	items := make([]item, len(data))
	h.items = &items
	return nil
}

func TestNestedMigrationInsideAHook(t *testing.T) {
	config := nesting(func(*item, *struct{}) error { return nil })
	expectError(t, loadInto(config, save(t, only(hookedItems{&[]item{}})), only(hookedItems{})), "")

	data := save(t, only(hookedItems{&[]item{{}}}))
	expectError(t, loadInto(config, data, only(hookedItems{})),
		"the migration of item cannot run inside onlyA.a, which hookedItems.MarshalBinary saves")
	expectError(t, loadInto(nesting(func(*hookedItems, *struct{}) error { return nil }), data, only(hookedItems{})),
		"the migration of hookedItems cannot run inside")

	config.Dropped = []string{"hookedItems.MarshalBinary"}
	expectError(t, loadInto(config, data, only(hookedItems{})), "")
}

func TestLateNestedMigration(t *testing.T) {
	type state = fields[tenantAfter, item]
	inPlace := func(*item, *struct{}) error { return nil }
	second := nesting((*tenantAfter).migrate)
	data := saveAfter(t, second, new(state), func() {})

	expectError(t, loadInto(second, data, new(state)), "")
	expectError(t, loadInto(nesting((*tenantAfter).migrate, inPlace), data, new(state)),
		"the migration of item from version 1 would not run, since the state has version 2")

	// Version 3 serves clusters of both older versions.
	third := nesting((*tenantAfter).migrate, inPlace)
	third.Version = 3
	third.Migrations = append(third.Migrations, Migration{From: 2, Method: inPlace})
	expectError(t, loadInto(third, data, new(state)), "")

	// A module that still has its migration follows one that has deleted it.
	expectError(t, loadInto(second, saveAfter(t, nesting(), new(state), func() {}), new(state)), "")
}

// The state of an earlier release has no annex.
func TestNestedMigrationOfAReleasedState(t *testing.T) {
	s := only([]tenantAfter(nil))
	data := asReleased(t, save(t, only([]tenantBefore{{"a", 1}})))
	if expectError(t, loadInto(nesting((*tenantAfter).migrate), data, s), ""); fmt.Sprint(s.a) != "[{[a] 1 1}]" {
		t.Errorf("got %v", s.a)
	}
}

func TestNestedMigrationOfStoredStates(t *testing.T) {
	for _, name := range []string{"version1.bin", "version2.bin"} {
		data, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}

		s := new(sample)
		expectError(t, loadInto(nesting(func(i *item, old *struct{ name string }) error {
			i.name = old.name + "!"
			return nil
		}), data, s), "")
		got := fmt.Sprint(s.item, *s.whole, s.middle)
		if got != "{-1 embedded!} {5 e!} [{3 c!}]" || s.element != &s.middle[0] {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

func TestBelowApply(t *testing.T) {
	const plain = "type T struct{}; func New() *T { return nil }\n"
	for _, c := range []struct{ name, apply, code, want string }{
		{name: "only created types", apply: "t.s.put()", want: "put used", code: `
			type store interface{ put() }; type T struct{ s store }; func New() *T { return &T{memory{}} }
			type memory struct{}; func (memory) put() { used() }
			type disk struct{}; func (disk) put() { unused() }; var _ store = disk{}`},
		{name: "table without its builder", apply: "table[0](t)", want: "put used", code: plain + `
			var table = build(); func build() []func(*T) { unused(); return []func(*T){(*T).put} }
			func (*T) put() { used() }`},
		{name: "generic registry", apply: "all.run(nil)", want: "func put used", code: plain + `
			var all struct{ run func([]byte) }; func init() { register(put) }; func put(int) { used() }
			func register[C any](h func(C)) { all.run = func([]byte) { var c C; h(c) } }`},
		{name: "generic interface", apply: "run[int](cmd{})", want: "do run used", code: plain + `
			type doer[R any] interface{ do() R }; func run[R any](d doer[R]) { d.do() }
			type cmd struct{}; func (cmd) do() int { used(); return 0 }`},
		{name: "decoder of a field", apply: "var c cmd; decode(&c)", want: "UnmarshalText decode used", code: plain + `
			type cmd struct{ IDs []id }; type id int; func decode(any) {}
			func (*id) UnmarshalText() { used() }; func (id) MarshalText() { unused() }`},
		{name: "encoder", apply: "json.Marshal(id(0))", want: "MarshalText used",
			code: plain + "type id int; func (id) MarshalText() { used() }"},
		{name: "heap", apply: "heap.Push(&t.q, 1)", want: "Push used", code: `
			type T struct{ q queue }; func New() *T { return nil }; type queue []int; func (*queue) Push(any) { used() }`},
		{name: "transaction of the constructor", apply: "t.with(func(*bbolt.Tx) { used() })", want: "used with", code: `
			type T struct{ db *bbolt.DB }; func (t *T) with(f func(*bbolt.Tx)) { t.db.Batch(f) }
			func New() (t *T) { t.db.Batch(func(*bbolt.Tx) { unused() }); return }`},
		{name: "settings of a store", apply: "t.db.Put()", want: "Key used", code: `
			type T struct{ db memdb.DB }; type id int; func (id) Key() {}
			func New() *T { return &T{memdb.DB{By: id(0), On: used}} }`},
		{name: "type that the store never gets", apply: "t.db.Put()", code: `
			type T struct{ db memdb.DB }; func New() *T { return nil }; func (*T) Key() { unused() }`},
		{name: "worker that Apply waits for", apply: "t.work <- 1; <-t.done", want: "loop used", code: `
			type T struct{ work, done chan int }; func New() (t *T) { go t.loop(); return }
			func (t *T) loop() { for range t.work { used(); t.done <- 1 } }`},
		{name: "listener", apply: "select { case t.events <- 1: case <-t.stop: }", code: `
			type T struct{ events, stop chan int }; func New() (t *T) { go t.loop(); return }
			func (t *T) loop() { <-t.events; unused() }`},
	} {
		s := sourceOf(t, c.code+"\nfunc (t *T) Apply(*raft.Log) any {"+c.apply+`; return nil }
			func used() {}; func unused() {}; func lockstepFSM(testing.TB) *T { return New() }`)
		own := s.Root.Types.Scope().Lookup(Function).(*types.Func)

		code, hasWorkers := s.CreationOf(own, "").ReachableFromApply()
		if hasWorkers != strings.HasPrefix(c.name, "worker") {
			t.Errorf("%s: hasWorkers is %t", c.name, hasWorkers)
		}

		var names []string
		for _, n := range code[1:] {
			name := "func"
			if decl, ok := n.(*ast.FuncDecl); ok {
				name = decl.Name.Name
			}
			names = append(names, name)
		}
		slices.Sort(names)
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

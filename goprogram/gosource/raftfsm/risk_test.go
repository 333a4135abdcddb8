package raftfsm

import (
	"go/types"
	"slices"
	"strings"
	"testing"
)

// risksIn returns the clauses for the machine T of code. Fields with the name local are local.
func risksIn(t *testing.T, code string) string {
	t.Helper()
	s := sourceOf(t, code)
	m := s.machineOf(s.Root.Types.Scope().Lookup("T").Type())
	m.Constructor = s.userFunction()
	if all := m.constructors(); m.Constructor == nil && all != nil {
		m.Constructor = all[0]
	}

	var methods []*types.Func
	for _, named := range m.Types() {
		for selection := range types.NewMethodSet(types.NewPointer(named)).Methods() {
			methods = append(methods, selection.Obj().(*types.Func))
		}
	}

	var risks Risks
	risks.Add(m, slices.DeleteFunc(methods, func(fn *types.Func) bool { return !fn.Exported() }),
		func(o types.Object) bool { return o.Name() == "local" })
	if s.Failure != nil {
		t.Fatal(s.Failure)
	}
	return strings.Join(risks.Clauses(), "; ")
}

// busyMachine has all sorts of fields, and an Apply that writes most of them.
const busyMachine = `type item struct{ n int }; type counter struct{ n int }; func (c *counter) inc() { c.n++ }
	type state struct{ Hits int; order []int; scratch int }
	type observer interface{ Update() }; type watcher struct{ events chan int }; type command interface{ run(*T) }
	type S struct {
		mu sync.Mutex; r *raft.Raft; db *bbolt.DB; metrics *expvar.Map; logger *log.Logger
		items map[int]*item; state state; applied, reads, local counter
		waiters map[int]chan int; watchers map[*watcher]bool; observers []observer
	}
	type T S
	var decoded command
	func (t *T) Apply(*raft.Log) any {
		t.mu.Lock(); t.items[0] = &item{}; t.items[1].n++; t.state.order = nil; t.applied.inc(); t.local.inc()
		t.metrics.Add("", 1); delete(t.waiters, 0); clear(t.watchers); t.observers[0].Update()
		t.db.Batch(func(tx *bbolt.Tx) { tx.Put(nil, nil) })
		decoded.run(t)
		t.dispatch()
		return nil
	}
	func (t *T) Snapshot() (raft.Snapshot, error) { t.r.State(); t.db.Begin(); encode(t.state); return nil, nil }
	func encode(v any) { json.Marshal(v) }
	func (t *T) locked(f func()) { t.mu.Lock(); f() }
	func (t *T) find(id int) *item { return t.items[id] }
	`

func TestWriters(t *testing.T) {
	const (
		set      = "func (t *T) Set() { t.items[0] = nil }\n"
		dispatch = set + "func (t *T) dispatch() { t.Set() }\n"
	)
	for _, c := range []struct{ name, code, want string }{
		{"an assignment", set, "Set writes"},
		{"a method of the base", "func (s *S) Drop() { delete(s.items, 0) }", "Drop writes"},
		{"a helper", "func (t *T) Get() { t.state.touch() }; func (s *state) touch() { s.order = nil }", "Get writes"},
		{"a closure", "func (t *T) Get() { t.locked(func() { t.applied.inc() }) }", "Get writes"},
		{"a found item", "func (t *T) Get() { t.find(0).n++ }", "Get writes"},
		{"items in a loop", "func (t T) Get() { for _, i := range t.items { i.n = 0 } }", "Get writes"},
		{"a field that is only saved", "func (t *T) Get() { t.state.Hits++ }", "Get writes"},
		{"a database", "func (t *T) Put() { t.db.Begin().Put(nil, nil) }", "Put writes"},
		{"a second caller", dispatch + "func serve(t *T) { t.Set() }", "Set writes"},
		{"a second caller of the dispatcher", dispatch + "func serve(t *T) { t.dispatch() }", "Set writes"},
		{"several", dispatch + "func (t *T) SetAll() { t.Set() }", "Set and SetAll write"},

		{"called by Apply", dispatch, ""},
		{"called by a replay", dispatch + "func (t *T) Replay() { t.Apply(nil) }", ""},
		{"called by a constructor", set + "func New() *T { return nil }; func NewFull() (t *T) { t.Set(); return }", ""},
		{"called by a decoded command", set + "type put struct{}; func (put) run(t *T) { t.Set() }", ""},
		{"called by a decoder", set + "type image struct{ t *T }; func (i image) UnmarshalJSON() { i.t.Set() }", ""},
		{"called by a wrapper", set + "type W struct{ *T }; func (w W) Apply(*raft.Log) any { w.Set(); return nil }", ""},
		{"called by a library", "func (t *T) Push(any) { t.items = nil }; func (t *T) dispatch() { heap.Push(t, 0) }", ""},
		{"a proposal", "func (s *S) Set() { s.mu.Lock(); s.waiters[0] = make(chan int); s.r.Apply(nil) }", ""},
		{"watchers", "func (t *T) Watch(o observer) { t.watchers[nil] = true; t.observers = append(t.observers, o) }", ""},
		{"statistics", `func (t *T) Get() { t.reads.inc(); t.local.inc(); t.state.scratch++; t.metrics.Add("", 1) }`, ""},
		{"a copy", "func (t *T) Get() item { c := *t.items[0]; c.n++; s := t.state; s.Hits++; return c }", ""},
		{"a read transaction", "func (t *T) Get() { tx := t.db.Begin(); tx.Get(nil); tx.Commit() }", ""},
		{"setup", "func (s *S) Open() { s.db = nil }; func (s *S) Use(r *raft.Raft) { s.r = r; s.logger = nil }", ""},
		{"teardown", "func (s *S) Finish() { s.db.Close() }", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !strings.Contains(c.code, ") dispatch(") {
				c.code += "\nfunc (*T) dispatch() {}"
			}
			if c.want != "" {
				c.want += " replicated fields outside Apply"
			}
			if got := risksIn(t, busyMachine+c.code); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// configuredMachine keeps all arguments of its constructor. It ends within Apply.
const configuredMachine = `type node struct{ ID string }; type Config struct{ Self node; Zone string; Size int }
	type command struct{ From node; Owner string }; type item struct{ owner, file string; t *T }
	type T struct {
		id string; limit, n int; config *Config; self, leader node; local string
		items map[string]*item; list []string; waiters map[string]chan int
		db *bbolt.DB; logger *log.Logger; metrics *expvar.Map
	}
	func New(id string, limit, first int, config *Config) *T {
		t := &T{id: id, n: first, config: config, self: config.Self, list: make([]string, 0, limit)}
		t.setLimit(limit)
		return t
	}
	func lockstepFSM() *T { return New("a", 1, 1, nil) }
	func (t *T) setLimit(n int) { t.limit = n }
	func (t *T) owns(c command) bool { return c.Owner == t.id }
	func (t *T) find(key string) *item { return t.items[key] }
	func (t *T) names(c command) (string, string) { return t.id, c.Owner }
	func label(s string) string { return "<" + s + ">" }
	func (t *T) Snapshot() (raft.Snapshot, error) {
		_, _, _, _, _ = t.items[""].owner, t.list, t.n, t.leader, t.db
		return nil, nil
	}
	var c command
	func (t *T) Apply(*raft.Log) (reply any) {
	`

func TestDependences(t *testing.T) {
	const (
		stored  = "stores the constructor's argument id"
		decides = "depends on the constructor's argument id"
	)
	for _, c := range []struct{ name, body, want string }{
		{"an element", "t.list = append(t.list, t.id)", stored},
		{"a key", "t.items[t.id] = nil", stored},
		{"a new item", "i := &item{}; t.items[c.Owner] = i; i.owner = label(t.id)", stored},
		{"a found item", "t.find(c.Owner).owner = fmt.Sprint(t.id, 1)", stored},
		{"a closure", "func() { t.list[0] = t.id }()", stored},
		{"a database", "t.db.Batch(func(tx *bbolt.Tx) { tx.Bucket(``).Put(nil, []byte(t.id)) }); t.db.Update()", stored},
		{"a number", "t.n = t.limit<<8 | 1", "stores the constructor's argument limit"},
		{"a setting", "t.list[0] = t.config.Zone", "stores the constructor's argument config.Zone"},
		{"a struct", "t.leader = t.self", "stores the constructor's argument config.Self.ID"},
		{"a reply", "reply = &item{owner: t.id}", "returns the constructor's argument id"},
		{"a branch", "if c.Owner == t.id { t.n++ }", decides},
		{"an early return", "if !t.owns(c) { return }; delete(t.items, ``)", decides},
		{"several", "t.list[0] = t.id; reply = t.limit", "depends on the constructor's arguments id and limit"},

		{"telemetry", "t.logger.Print(label(t.id)); t.metrics.Add(t.id, 1); t.list[0] = label(c.Owner)", ""},
		{"a limit", "if len(t.list) == t.limit || t.n > t.limit { return fmt.Errorf(``, t.limit) }; t.n++", ""},
		{"a capacity", "t.list = make([]string, t.limit)[:t.config.Size]; t.n = (t.n + 1) % t.limit", ""},
		{"a first value", "t.n++; reply = t.n", ""},
		{"a mode", "if t.config.Zone == `strict` { t.n++ }", ""},
		{"a field that is not saved", "t.items[c.Owner] = &item{file: t.id}", ""},
		{"a local field", "t.local = t.id", ""},
		{"the proposer's waiter", "if t.owns(c) { delete(t.waiters, ``); t.logger.Print() }; t.n++", ""},
		{"the same type in a command", "t.leader = c.From; reply = c.From.ID", ""},
		{"a pointer to the machine", "t.items[c.Owner] = &item{t: t}; reply = t", ""},
		{"another result", "_, t.list[0] = t.names(c)", ""},
		{"the name of a bucket", "t.db.Begin().Bucket(t.id).Put(nil, nil)", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.want != "" {
				c.want = "Apply " + c.want + ", which must be the same on all replicas"
			}
			if got := risksIn(t, configuredMachine+c.body+"\nreturn }"); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// The paths through such a tree are too many to follow, and the value is found before the limit.
func TestDependencesInRecursiveData(t *testing.T) {
	fields := strings.Split("abcdefghijklmnop", "")
	code := "type tree struct{ ID string; " + strings.Join(fields, ", ") + ` *tree }
		type T struct{ id string; root *tree }
		func New(id string) *T { return &T{id: id} }
		func (t *T) Apply(*raft.Log) any { t.root.ID = t.id; grow(t.root); return nil }
		func grow(n *tree) { grow(n.a); n.` + strings.Join(fields, " = n; n.") + " = n }"
	if got := risksIn(t, code); !strings.Contains(got, "stores the constructor's argument id") {
		t.Errorf("got %q", got)
	}
}

func TestLongListsAreCut(t *testing.T) {
	if got, want := shortList(strings.Split("abcdef", "")), "a, b, c, d and 2 more"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

package raftfsm

import (
	"go/parser"
	"go/types"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// libraries has the little that the cases need of each package.
var libraries = map[string]string{
	"encoding/json":       "func Marshal(any)",
	"example.com/catalog": "func List()",
	"io":                  "type Writer interface{}; type ReadCloser interface{ Close() error }; var Discard Writer",
	"log":                 "type Logger struct{}; func New(any, string, int) *Logger; func (*Logger) Print(...any)",
	"fmt":                 "func Sprint(...any) string; func Errorf(string, ...any) error",
	"expvar":              "type Map struct{ m *int }; func (*Map) Add(string, int)",
	"container/heap":      "type Interface interface{ Push(any) }; func Push(Interface, any)",
	"os":                  "func ReadFile(string); func WriteFile(string); func Remove(string); func RemoveAll(string)",
	"time":                "type Duration int64; const Minute Duration = 60e9",
	"path/filepath":       "func Join(...string) string",
	"testing":             "type TB interface{ TempDir() string; Fatal(...any); Cleanup(func()) }",
	"example.com/memdb":   "type Indexer interface{ Key() }; type DB struct{ By Indexer; On func() }; func (DB) Put()",
	"example.com/zstd":    "func Compress()",
	"sync": `type Mutex struct{}; func (*Mutex) Lock()
		type RWMutex struct{}; func (*RWMutex) Lock(); func (*RWMutex) RLock(); func (*RWMutex) Unlock()`,
	"go.etcd.io/bbolt": `type DB struct{}; func (*DB) Update(); func (*DB) Close() error
		func Open(path string, options *int) (*DB, error)
		type Tx struct{ db *DB }; func (*DB) Batch(func(*Tx)); func (*DB) Begin() *Tx; func (*Tx) Commit()
		func (*Tx) Bucket(string) *Tx; func (*Tx) Put(k, v []byte); func (*Tx) Get([]byte) []byte`,
	"example.com/raft": `type Log struct{ Index uint64; Data []byte }; type Sink interface{ ID() string }
		type Snapshot interface{ Persist(Sink) error; Release() }; type FSM interface{ Apply(*Log) any }
		type ApplyFuture interface{ Error() error }; type InmemSnapshotStore struct{}
		type Raft struct{}; func NewRaft(...any); func (*Raft) State() int; func (*Raft) Apply([]byte)`,
	"github.com/prometheus/client_golang/prometheus": "type Timer struct{}; func (*Timer) ObserveDuration() int64",
}

// sourceOf returns a package with code, which declares the type T and may omit its methods.
func sourceOf(t *testing.T, code string) *Source {
	for name, rest := range map[string]string{
		"Apply":    "(*raft.Log) any { return nil }",
		"Snapshot": "() (raft.Snapshot, error) { return nil, nil }",
		"Restore":  "(io.ReadCloser) error { return nil }",
	} {
		if !strings.Contains(code, ") "+name+"(") {
			code += "\nfunc (*T) " + name + rest
		}
	}
	header, texts := "package a\n", map[string]string{}
	for name, text := range libraries {
		texts[name] = "package " + path.Base(name) + ";" + text
		if regexp.MustCompile(`\b` + path.Base(name) + `\.`).MatchString(code) {
			header += `import "` + name + "\"\n"
		}
	}

	return &Source{Program: effects.New(sourcetest.Load(t, "a", header+code, texts)),
		NeedsCgo: []string{"example.com/zstd"}}
}

// findIn returns the machine of sourceOf, and type-checks its adapter.
func findIn(t *testing.T, code string) (*Machine, *Refusal) {
	s := sourceOf(t, code)
	m, refusal := s.Find()
	if m != nil && refusal == nil {
		file, err := parser.ParseFile(s.Fset, "adapter.go", m.Adapter(), 0)
		if err == nil {
			err = s.AddToRoot(file)
		}
		if err != nil {
			t.Fatalf("%v in:\n%s", err, m.Adapter())
		}
	}
	return m, refusal
}

func TestCreation(t *testing.T) {
	const (
		plain  = "type T struct{}\n"
		apply  = "\nfunc (t *T) Apply(*raft.Log) any { "
		stores = `type store interface{ put() }; type T struct{ s store }
			type memory struct{}; func (memory) put() {}
			type disk struct{ db *bbolt.DB }; func (d disk) put() { d.db.Update() }` + apply + "t.s.put(); return nil }\n"
	)
	for _, c := range []struct{ name, code, want string }{
		{"zero value", plain, "new(T)"},
		{"lazy map", "type T struct{ m map[int]int }" + apply + "t.m = map[int]int{}; return nil }", "new(T)"},
		{"plain values", plain + "func newT(T string, len int, d time.Duration, _ bool, o ...func()) *T { return nil }",
			`newT("node1", 4, time.Minute, false)`},
		{"logger", plain + "func New(*log.Logger) (T, error) { return T{}, nil }", `New(log.New(io.Discard, "", 0))`},
		{"configuration", plain + "type C struct{ N int }; func New(*C) *T { return nil }", "New(&C{N: 4})"},
		{"defaults", plain + "type C struct{ n int }; func DefaultC() C { return C{} }; func New(C) *T { return nil }",
			"New(DefaultC())"},
		{"interface", plain + "func NewFSM() raft.FSM { return raft.FSM(&T{}) }", "NewFSM()"},
		{"conversion", "type S struct{}; type T S; func New() *S { return nil }", "(*T)(New())"},
		{"own before base", "type S struct{}; type T S; func New() *S { return nil }; func newT() *T { return nil }",
			"newT()"},
		{"the callable one", plain + "func New(func()) *T { return nil }; func NewEmpty() *T { return nil }", "NewEmpty()"},
		{"the user's", plain + "type U struct{ T }; func lockstepFSM() raft.FSM { return new(U) }", "lockstepFSM()"},
		{"store in memory", stores + "func New() *T { return &T{memory{}} }", "New()"},
		{"a file that is only written", plain + apply + `os.WriteFile(""); return nil }`, "new(T)"},
		{"another Snapshot", plain + "func (*T) Snapshot() ([]byte, error) { return nil, nil }", "none"},

		{"nil map", "type T struct{ m map[int]int }" + apply + "t.m[0]++; return nil }", "a value in its field m"},
		{"real value", stores + "func New(id string, s store) (*T, error) { return nil, nil }",
			"func lockstepFSM() (*T, error) {\n        return New(\"node1\", /* store */)"},
		{"mode", plain + "type Mode int; const Fast Mode = 0; func New(Mode) *T { return nil }", "the type Mode"},
		{"server", plain + "func New() *T { raft.NewRaft(); return nil }", "New calls raft.NewRaft"},
		{"several", plain + "type U struct{ T }", "one of several (T, U)"},
		{"wrong function", plain + "func lockstepFSM() {}", "want func lockstepFSM() *T"},
		{"database", stores + "func New(db *bbolt.DB) *T { return &T{disk{db}} }", "on disk (bbolt.DB.Update)"},
		{"files", plain + apply + `os.WriteFile(""); return nil }
			func (*T) Snapshot() (raft.Snapshot, error) { os.ReadFile(""); return nil, nil }`, "on disk (os.WriteFile)"},
		{"cgo in a table", plain + apply + `table[0](); return nil }; var table []func()
			func add(f func()) { table = append(table, f) }; func init() { add(zstd.Compress) }`, "cgo (zstd.Compress)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			switch m, refusal := findIn(t, c.code); {
			case refusal != nil:
				if isCreation := strings.HasSuffix(c.want, "()"); isCreation || !strings.Contains(refusal.String(), c.want) {
					t.Errorf("got %s, want %s", refusal, c.want)
				}
			case m == nil && c.want != "none":
				t.Errorf("found no machine, want %s", c.want)
			case m != nil && m.Creation() != c.want:
				t.Errorf("got %s, want %s", m.Creation(), c.want)
			}
		})
	}
}

func TestApplyBatchReplacesApply(t *testing.T) {
	m, _ := findIn(t, "type T struct{}; func (*T) ApplyBatch([]*raft.Log) []any { os.ReadFile(``); return nil }")
	if !strings.Contains(m.Adapter(), "m.State.ApplyBatch(") || len(m.Untested()) != 2 {
		t.Errorf("untested: %q, adapter:\n%s", m.Untested(), m.Adapter())
	}
}

func TestGetters(t *testing.T) {
	m, _ := findIn(t, `type item struct{ n int }
		type T struct{ mu sync.Mutex; items map[int]*item; local int; r *raft.Raft; events chan int }
		func (t *T) GetCopy() item { t.mu.Lock(); c := *t.items[0]; c.n++; return c }
		func (t *T) GetAll() map[int]int { m := map[int]int{}; for k, i := range t.items { m[k] = i.n }; return m }
		func (t *T) Touch() int { i := t.items[0]; i.n++; return i.n }
		func (t *T) GetClone() item { c := *t.items[0]; reset(&c); return c }
		func reset(i *item) { i.n = 0 }
		func (t *T) Consume() int { reset(t.items[0]); return 0 }
		func (t *T) Take() int { return t.drop() }
		func (t *T) drop() int { delete(t.items, 0); return 0 }
		func (t *T) String() string { return "" }
		func (t *T) Whole() []*T { return nil }
		func (t *T) Check() error { return nil }
		func (t *T) Local() int { return t.local }
		func (t *T) Role() int { return t.r.State() }
		func (t *T) Pending() int { return len(t.events) }`)
	for method := range m.Type.Methods() {
		got := m.IsGetter(method, func(o types.Object) bool { return o.Name() == "local" })
		if got != strings.HasPrefix(method.Name(), "Get") {
			t.Errorf("IsGetter(%s) = %t", method.Name(), got)
		}
	}
}

// Each of these methods writes, or uses local data.
func TestMethodsThatOnlyLookLikeGetters(t *testing.T) {
	m, _ := findIn(t, `type key struct{ local int }
		type T struct{ names []string; reads, local int; stats *expvar.Map }
		func fill(t *T) []string { t.names = []string{""}; return t.names }
		func count(n *int) int { *n++; return *n }
		func (t *T) GetCached() []string { return fill(t) }
		func (t *T) GetCounted() int { return count(&t.reads) }
		func (t *T) GetThroughAlias() int { var n = &t.reads; *n++; return 0 }
		func (t *T) GetTimed() int { new(prometheus.Timer).ObserveDuration(); return 0 }
		func (t *T) GetKeys() map[key]int { return nil }
		func (t *T) Values() map[int]key { return nil }
		func (t *T) Next() int { t.reads++; return t.reads }
		func (t *T) Take() int { return t.Next() }
		func (t *T) Empty() int { names := t.names; clear(names); return 0 }
		func (t *T) Hit() int { t.stats.Add("", 1); return 0 }
		func (t *T) SetNames() []string { return fill(t) }
		func (t *T) Local() int { return count(&t.local) }`)
	isLocal := func(o types.Object) bool { return o.Name() == "local" }
	for method := range m.Type.Methods() {
		if m.IsGetter(method, isLocal) {
			t.Errorf("tests would call %s", method.Name())
		}
	}
}

func TestPersistLocks(t *testing.T) {
	const machine = `type T struct{ mu sync.Mutex; save func(); m map[int]int }
		func (t *T) all() map[int]int { t.mu.Lock(); return t.m }
		type view struct{ t *T }; func (view) Release() {}
		func (t *T) Snapshot() (raft.Snapshot, error) { t.mu.Lock(); return view{t}, nil }
		func (t *T) MarshalJSON() { t.mu.Lock() }
		func (v view) Persist(sink raft.Sink) error { `
	for rest, want := range map[string]bool{
		"sink.ID(); return nil }":                  false,
		"v.t.mu.Lock(); return nil }":              true,
		"v.t.save(); return nil }":                 true,
		"v.t.all(); return nil }":                  false,
		"var a any; json.Marshal(a); return nil }": true,
		"v.own(); return nil }; func (v view) own() map[int]int { v.t.mu.Lock(); var c T; return c.m }": true,
		"json.Marshal(v.t); return nil }":   true,
		"json.Marshal(v.t.m); return nil }": false,
		"catalog.List(); return nil }":      true,
		"log.New(nil, ``, 0); return nil }": false,
	} {
		if m, _ := findIn(t, machine+rest); m.PersistLocks() != want {
			t.Errorf("%s: want %t", rest, want)
		}
	}
}

func TestBranchesOfRecursiveCommands(t *testing.T) {
	m, _ := findIn(t, `type T struct{ n int }; type op interface{ run(*T) }; func decode([]byte) op { return nil }
		type set struct{}; func (set) run(t *T) { t.n++ }
		type batch []op; func (b batch) run(t *T) { func(o op) { o.run(t) }(b[0]) }
		func (t *T) Apply(l *raft.Log) any { decode(l.Data).run(t); return nil }`)
	if got := m.source.Branches(m.Apply); len(got) != 2 {
		t.Errorf("got %v, want set and batch", got)
	}
}

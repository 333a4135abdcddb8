package effects

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

// libraries has the little that the cases need of each package.
var libraries = map[string]string{
	"container/heap": "type Interface interface{ Push(any) }; func Push(Interface, any)",
	"container/list": `type Element struct{ Value any }; type List struct{ root *Element }
		func (*List) PushBack(any); func (*List) Front() *Element; func (*List) Len() int`,
	"crypto/ed25519":   "func GenerateKey(any) []byte; func NewKeyFromSeed([]byte) []byte",
	"crypto/rand":      "var Reader any",
	"encoding/json":    "func Marshal(any) []byte; func Unmarshal([]byte, any) error",
	"expvar":           "type Int struct{ n *int }; func (*Int) Add(int)",
	"fmt":              "func Sprint(...any) string",
	"log":              "func Printf(string, ...any)",
	"maps":             "func Values[K comparable, V any](map[K]V) func(func(V) bool) { return nil }",
	"os":               "func ReadFile(string) []byte",
	"slices":           "func Clone[T any]([]T) []T { return nil }",
	"strconv":          "func AppendInt([]byte, int)",
	"sync":             "type Mutex struct{ state int }; func (*Mutex) Lock(); func (*Mutex) Unlock()",
	"time":             "func Now() int; func Unix(int) int",
	"go.etcd.io/bbolt": "type DB struct{}; func (*DB) View()",

	"example.com/catalog": "func List(); func Walk(any, func(*int))",
	"example.com/names":   "func Pick() string",
	"example.com/uuid":    "func New() string; func Parse(string) string",
}

// imports has the imports of the libraries that no table knows.
var imports = map[string][]string{
	"example.com/catalog": {"sync"},
	"example.com/names":   {"example.com/uuid"},
	"example.com/uuid":    {"crypto/rand"},
}

const prelude = `
type item struct { n int; tags []string }
type T struct {
	mu sync.Mutex; n int; items map[int]*item; order []*item; err error; hook func(); events chan int
}
var counter int
`

// load returns a program with the prelude and text.
func load(t *testing.T, text string) *Program {
	t.Helper()
	header, texts := "package a\n", map[string]string{}
	for name, declarations := range libraries {
		texts[name] = "package " + path.Base(name) + ";" + declarations
		if regexp.MustCompile(`\b` + path.Base(name) + `\.[A-Z]`).MatchString(prelude + text) {
			header += `import "` + name + "\"\n"
		}
	}

	code := sourcetest.Load(t, "a", header+prelude+text, texts)
	for name, imported := range imports {
		code.All = append(code.All, &gosource.Listed{ImportPath: name, Imports: imported})
	}
	p := New(code)
	t.Cleanup(func() {
		if p.Failure != nil {
			t.Error(p.Failure)
		}
	})
	return p
}

// declaration returns that of the function or method with a name.
func declaration(t *testing.T, p *Program, name string) *ast.FuncDecl {
	t.Helper()
	for _, decl := range p.Functions() {
		if decl.Name.Name == name {
			return decl
		}
	}
	t.Fatalf("there is no function %s", name)
	return nil
}

var answerNames = []string{No: "No", Unlikely: "Unlikely", Unknown: "Unknown", Likely: "Likely", Yes: "Yes"}

// example is the body of a method f of T, with further declarations.
type example struct {
	name, body, rest string
	want             Certainty
}

func checkExamples(t *testing.T, effect Effect, examples []example) {
	for _, e := range examples {
		t.Run(e.name, func(t *testing.T) {
			p := load(t, "func (t *T) f(data []byte) {"+e.body+"}\n"+e.rest)
			if got := p.Whole().Of(effect, declaration(t, p, "f")); got != e.want {
				t.Errorf("got %s, want %s", answerNames[got], answerNames[e.want])
			}
		})
	}
}

func TestNamesOfBodiesDoNotMatter(t *testing.T) {
	var examples []example
	for name := range strings.FieldsSeq("withdraw checkout get logf isValid Lock Unmarshal Set Delete") {
		call, method := "t."+name+"()", "func (t *T) "+name+"() "
		examples = append(examples,
			example{name: name + " writes", body: call, rest: method + "{ t.n++ }", want: Yes},
			example{name: name + " reads", body: call, rest: method + "{ println(t.n) }"})
	}
	checkExamples(t, Changes|Locks, examples)
}

func TestWrites(t *testing.T) {
	checkExamples(t, Writes, []example{
		{name: "field", body: "t.n = 1", want: Yes},
		{name: "alias", body: "i := t.items[0]; i.n++", want: Yes},
		{name: "loop", body: "for _, i := range t.items { i.n++ }", want: Yes},
		{name: "delete", body: "delete(t.items, 0)", want: Yes},
		{name: "package variable", body: "bump()", rest: "func bump() { counter++ }", want: Yes},
		{name: "helper", body: "set(t.items[0])", rest: "func set(i *item) { i.n = 1 }", want: Yes},
		{name: "returned pointer", body: "t.at(0).n++", rest: "func (t *T) at(k int) *item { return t.items[k] }", want: Yes},
		{name: "generic", body: "put(t.items, 0, nil)", want: Yes,
			rest: "func put[K comparable, V any](m map[K]V, k K, v V) { m[k] = v }"},
		{name: "value receiver", body: "v.drop()", want: Yes,
			rest: "var v view; type view struct{ m map[int]int }; func (v view) drop() { clear(v.m) }"},
		{name: "closure", body: "t.locked(func() { t.n++ })", rest: "func (t *T) locked(f func()) { f() }", want: Yes},
		{name: "stored closure", body: "t.hook()", rest: "func newT(t *T) { t.hook = func() { t.n++ } }", want: Yes},
		{name: "table", body: "table[0](t)", rest: "var table = []func(*T){(*T).inc}; func (t *T) inc() { t.n++ }", want: Yes},
		{name: "decoded interface", body: "var r runner; json.Unmarshal(data, &r); r.run(t)", want: Yes,
			rest: "type runner interface{ run(*T) }; type set struct{}; func (set) run(t *T) { t.n++ }"},
		{name: "mutual recursion", body: "even(nil, t.items[0], 2)", want: Yes,
			rest: "func even(a, b *item, n int) { if n == 0 { a.n++ }; odd(a, b, n) }\n" +
				"func odd(a, b *item, n int) { even(b, a, n-1) }"},

		{name: "error in a map", body: "failed[0] = t.err", rest: "var failed map[int]error", want: Yes},

		{name: "library's mutator", body: "l.PushBack(1)", rest: "var l list.List", want: Likely},
		{name: "library's item", body: "l.Front().Value.(*item).n++", rest: "var l list.List", want: Likely},
		{name: "decoding into the state", body: "json.Unmarshal(data, &t.items)", want: Likely},
		{name: "unknown library", body: "catalog.List()", want: Unknown},
		{name: "unknown function", body: "t.hook()", want: Unknown},
		{name: "library's iterator", body: "for i := range maps.Values(t.items) { i.n++ }", want: Unknown},
		{name: "deep copy", body: `c := *t.items[0]; c.tags = make([]string, 1); c.tags[0] = ""`, want: Unknown},
		{name: "transaction", body: "var x txn; x.open(t); x.t.n++", want: Unknown,
			rest: "type txn struct{ t *T }; func (x *txn) open(t *T) { x.t = t }"},
		{name: "standard function that fills a buffer", body: "strconv.AppendInt(data, 1)", want: Unknown},
		{name: "interface out of a library", want: Unknown,
			body: "r, ok := new(list.List).Front().Value.(runner); if !ok { r = idle{} }; r.run(t)",
			rest: `type runner interface{ run(*T) }; type idle struct{}; func (idle) run(*T) {}
				type set struct{}; func (set) run(t *T) { t.n++ }`},
		{name: "unknown function that logs", body: "l.logf()", rest: "var l struct{ logf func() }", want: Unlikely},
		{name: "library's reader", body: "l.Len()", rest: "var l list.List", want: Unlikely},
		{name: "decoding into a variable", body: "var i item; json.Unmarshal(data, &i)", want: Unlikely},

		{name: "copy", body: "c := *t.items[0]; c.n++; set(&c)", rest: "func set(i *item) { i.n = 1 }"},
		{name: "new map", body: "m := map[int]*item{}; for k, i := range t.items { m[k] = i }"},
		{name: "appended copy", body: "s := append(t.order[:0:0], t.order...); s[0] = nil"},
		{name: "cloned slice", body: "s := slices.Clone(t.order); s[0] = nil"},
		{name: "collecting closure", body: "var all []int; t.each(func(i *item) { all = append(all, i.n+t.n) })",
			rest: "func (t *T) each(f func(*item)) { for _, i := range t.items { f(i) } }"},
		{name: "lock", body: "t.mu.Lock(); defer t.mu.Unlock()"},
		{name: "log", body: `log.Printf("", t.items, fmt.Sprint(t))`},
		{name: "stored error", body: "t.err = nil"},
		{name: "metric", body: "hits.Add(1)", rest: "var hits expvar.Int"},
	})
}

func TestReports(t *testing.T) {
	checkExamples(t, Reports, []example{
		{name: "stored error", body: "t.err = nil", want: Yes},
		{name: "metric", body: "hits.Add(1)", rest: "var hits expvar.Int", want: Likely},
		{name: "field", body: "t.n++"},
	})
}

func TestKeeps(t *testing.T) {
	const table = "var table map[int]*item\n"
	checkExamples(t, Escapes, []example{
		{name: "in the state", body: "t.items = table", rest: table, want: Yes},
		{name: "by a helper", body: "t.adopt(table)", want: Yes,
			rest: table + "func (t *T) adopt(m map[int]*item) { t.items = m }"},
		{name: "within new memory", body: "t.order = []*item{table[0]}", rest: table, want: Unknown},
		{name: "an error as any", body: "anything = failures[0]", rest: "var anything any; var failures []error"},
		{name: "only a number", body: "t.n = table[0].n", rest: table},
	})
}

func TestLocks(t *testing.T) {
	const encoder = "func (t *T) MarshalJSON() { t.mu.Lock() }"
	checkExamples(t, Locks, []example{
		{name: "mutex", body: "t.enter()", rest: "func (t *T) enter() { t.mu.Lock() }", want: Yes},
		{name: "method value", body: "f := t.mu.Unlock; f()", want: Yes},
		{name: "channel", body: "<-t.events", want: Yes},
		{name: "stored closure", body: "t.hook()", rest: "func newT(t *T) { t.hook = func() { t.mu.Lock() } }", want: Yes},
		{name: "encoding method", body: "json.Marshal([]*T{t})", rest: encoder, want: Yes},
		{name: "encoding of any", body: "write(1)", rest: encoder + "; func write(v any) { json.Marshal(v) }", want: Unknown},
		{name: "method for a library", body: "heap.Push(t, 1)", rest: "func (t *T) Push(any) { t.mu.Lock() }", want: Yes},
		{name: "unknown function", body: "t.hook()", want: Unknown},
		{name: "path that ends like a logger's", body: "catalog.List()", want: Unknown},
		{name: "printing", body: "fmt.Sprint(t)", rest: encoder},
		{name: "logger", body: `log.Printf("", t)`, rest: encoder},
		{name: "encoding of another type", body: "json.Marshal(t.items)", rest: encoder},
		{name: "library's iterator", body: "for range maps.Values(t.items) {}"},
		{name: "known closure", body: "t.hook()", rest: "func newT(t *T) { t.hook = func() {} }"},
	})
}

func TestFiles(t *testing.T) {
	checkExamples(t, Files, []example{
		{name: "helper", body: "read()", rest: `func read() { os.ReadFile("") }`, want: Yes},
		{name: "database", body: "new(bbolt.DB).View()", want: Yes},
		{name: "unknown library", body: "catalog.List()", want: Unknown},
		{name: "the user's own", body: "ReadFile()", rest: "func ReadFile() {}"},
	})
}

func TestClock(t *testing.T) {
	checkExamples(t, Clock, []example{
		{name: "call", body: "time.Now()", want: Yes},
		{name: "variable", body: "now()", rest: "var now = time.Now", want: Yes},
		{name: "another caller's closure", body: "run(func() {})", want: Unknown,
			rest: "func run(f func()) { f() }; func other() { run(func() { time.Now() }) }"},
		{name: "conversion", body: "time.Unix(1)"},
		{name: "library that cannot", body: "names.Pick()"},
	})
}

func TestRandomness(t *testing.T) {
	checkExamples(t, Randomness, []example{
		{name: "key without a reader", body: "ed25519.GenerateKey(nil)", want: Yes},
		{name: "reader", body: "println(rand.Reader)", want: Yes},
		{name: "fork of a generator", body: "uuid.New()", want: Likely},
		{name: "its parser", body: `uuid.Parse("")`, want: Unknown},
		{name: "library that imports one", body: "names.Pick()", want: Unknown},
		{name: "library that cannot", body: "catalog.List()"},
		{name: "key from a seed", body: "ed25519.NewKeyFromSeed(data)"},
	})
}

func TestSitesNameTheirVariableAndPlace(t *testing.T) {
	p := load(t, `var table = map[int]int{}
		func get() map[int]int { return table }
		func bump() { counter++ }
		func (t *T) f() {
			t.n++
			get()[0] = 1
			bump()
		}`)

	var got []string
	for _, statement := range declaration(t, p, "f").Body.List {
		for _, site := range p.Whole().Sites(Writes, statement) {
			text := "elsewhere"
			if site.Variable != nil {
				text = site.Variable.Name()
			}
			if site.InCall {
				text += " in a call"
			}
			got = append(got, text)
		}
	}
	if got, want := strings.Join(got, ", "), "t, table, elsewhere in a call"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAScopeLeavesOutOtherImplementations(t *testing.T) {
	p := load(t, `type store interface{ put() }
		type memory struct{}; func (memory) put() {}
		type disk struct{}; func (disk) put() { os.ReadFile("") }
		var current store
		func test() { current = memory{} }
		func serve() { current = disk{} }
		func apply() { current.put() }`)
	apply := declaration(t, p, "apply")

	if got := p.Whole().Of(Files, apply); got != Yes {
		t.Errorf("in the whole program: got %s", answerNames[got])
	}
	scope := []ast.Node{apply, declaration(t, p, "test"), declaration(t, p, "put")}
	if got := p.Within(scope).Of(Files, apply); got != No {
		t.Errorf("without the server: got %s", answerNames[got])
	}
}

func TestAFailureMakesAllAnswersUnknown(t *testing.T) {
	code := sourcetest.Load(t, "a", "package a; func f(n int) int { return n + 1 }", nil)
	code.Info.Types = map[ast.Expr]types.TypeAndValue{} // as for syntax that x/tools does not know

	p := New(code)
	if got := p.Whole().Of(Writes, p.Functions()[0]); got != Unknown || p.Failure == nil {
		t.Errorf("got %s, with the failure %v", answerNames[got], p.Failure)
	}
}

package raftfsm

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

const dispatchPrelude = `package p
type LogType int
const (LogCommand LogType = iota; LogNoop; LogBarrier)
type Log struct { Type LogType; Data []byte }
type Command struct { Op, Key string; Version int; Put, Drop *int; Body any }
type M struct { mode int; keys map[string]int; bound map[string]func(); db store; shards []store }
type store interface{ set(key string) }
type reply struct { err error }
var ErrMissing error
func decode([]byte, any) error
func HasPrefix(a, b []byte) bool
func Printf(...any)
func save() error
func notify() error
func (m *M) put() { m.keys["a"] = 1 }
func (m *M) drop() { clear(m.keys) }
func (m *M) Apply(l *Log) any {
	var c Command
	decode(l.Data, &c)
`

// parseApply returns a package whose Apply goes on with body, and a function that returns the line of a node.
func parseApply(t *testing.T, body, declarations string) (*Source, *types.Func, func(ast.Node) string) {
	t.Helper()
	text := dispatchPrelude + body + "\nreturn nil\n}\n" + declarations
	code := sourcetest.Load(t, "p", text, nil)

	line := func(n ast.Node) string { return strings.Split(text, "\n")[code.Fset.Position(n.Pos()).Line-1] }
	return &Source{Program: effects.New(code)}, gotypes.Method(code.Root.Types.Scope().Lookup("M").Type(), "Apply"), line
}

func branchNames(branches []Branch) string {
	var names []string
	for _, b := range branches {
		names = append(names, b.Name)
	}
	return strings.Join(names, ", ")
}

func TestBranches(t *testing.T) {
	const (
		byOp    = `switch c.Op { case "put": m.put(); case "drop": m.drop(); default: panic(1); case "noop": }`
		byKey   = `switch c.Key { case "a": m.put(); case "b": m.put(); case "c": m.put(); case "d": m.put() }`
		putDrop = `"put", "drop"`
		stores  = `type (plain struct{}; sharded []store; wrapped struct{ next store })
			func (plain) set(key string) { save() }
			func (s sharded) set(key string) { s[len(key)%len(s)].set(key) }
			func (w wrapped) set(key string) { w.next.set(key) }
			func (m *M) shard(key string) store { i := len(key) % 4; return m.shards[i] }
			func write(s store, key string) { s.set(key) }`
	)
	for _, c := range []struct{ name, body, declarations, want, widest string }{
		{name: "switch", body: byOp, want: putDrop},
		{name: "closure", body: "func() {" + byOp + "}()", want: putDrop},
		{name: "callee", body: "m.run(c)", declarations: "func (m *M) run(c Command) {" + byOp + "}", want: putDrop},
		{name: "type switch", want: "int, Log or M",
			body: "switch c.Body.(type) { case int: m.put(); case *Log, M: m.drop(); case nil: return 1 }"},
		{name: "else if", body: `if c.Op == "put" { m.put() } else if "drop" == c.Op { m.drop() }`, want: putDrop},
		{name: "optional fields", body: "if c.Put != nil { m.put() }; if c.Drop != nil { m.drop() }", want: "Put, Drop"},
		{name: "prefixes", want: putDrop, body: `switch { case HasPrefix(l.Data, []byte("put")): m.put()
			case HasPrefix(l.Data, []byte("drop")): m.drop() }`},
		{name: "table", body: "table[c.Op](m)", want: putDrop,
			declarations: `var table = map[string]func(*M){"put": (*M).put, "drop": func(m *M) { m.drop() }}`},
		{name: "registered and bound", body: "m.bound[c.Op]()", want: putDrop, declarations: `
			var table map[string]func(*M)
			func register(op string, f func(*M)) { table[op] = f }
			func init() { register("put", (*M).put); register("drop", (*M).drop) }
			func (m *M) bind() { for op, f := range table { m.bound[op] = func() { f(m) } } }`},
		{name: "interface", body: "c.Body.(runner).run(m)", want: "Put, Drop", declarations: `
			type (runner interface{ run(*M) }; Put int; Drop int)
			func (Put) run(m *M) { m.put() }
			func (*Drop) run(m *M) { m.drop() }`},
		{name: "within Raft's type", want: putDrop,
			body: "switch l.Type { case LogCommand: " + byOp + "; case LogNoop: m.put(); case LogBarrier: m.put() }"},
		{name: "versions", body: "switch c.Version { case 1: m.put(); case 2: " + byKey + "}",
			want: `1, "a", "b", "c", "d"`},
		{name: "switch in a handler", want: "1, 2, 3",
			body: "switch c.Version { case 1: m.put(); case 2: m.put(); case 3: " + byKey + "}"},
		{name: "generated decoder", body: "c.UnmarshalMsg(m);" + byOp, want: putDrop,
			declarations: "func (c Command) UnmarshalMsg(m *M) {" + byKey + "}"},
		{name: "checks and then writes", want: `"a", "b", "c", ` + putDrop, widest: `"a", "b", "c"`,
			body: `switch c.Op { case "put", "drop": case "a": save(); case "b": save(); case "c": save() };` + byOp},
		{name: "default with further kinds", want: putDrop + `, "a"`, widest: putDrop,
			body:         `switch c.Op { case "put": m.put(); case "drop": m.drop(); default: m.more(c.Op) }`,
			declarations: `func (m *M) more(op string) { switch op { case "a": m.put() } }`},
		{name: "second switch without new kinds", want: putDrop, body: `switch c.Op { case "put", "drop": save() }
			switch c.Op { case "old": return ErrMissing }; switch c.Op { case "noop": Printf() }
			switch c.Key { case "a": save() };` + byOp},
		{name: "store", body: "m.db.set(c.Key);" + byOp, declarations: stores, want: putDrop,
			widest: "plain, sharded, wrapped"},
		{name: "shard", body: "s := m.shard(c.Key); s.set(c.Key);" + byOp, declarations: stores, want: putDrop,
			widest: "plain, sharded, wrapped"},
		{name: "store as an argument", body: "write(m.db, c.Key)", declarations: stores,
			widest: "plain, sharded, wrapped"},
		{name: "handlers behind an interface", body: "m.shards[c.Version].set(c.Key)", declarations: stores,
			want: "plain, sharded, wrapped"},
		{name: "switch on the state", body: "switch m.mode { case 1: m.put(); case 2: m.drop() }"},
		{name: "validation", body: `if c.Key == "" { return ErrMissing }; if c.Key == "/" { return ErrMissing }`},
		{name: "names", body: "Printf(name(c))",
			declarations: `func name(c Command) string {
				switch c.Version { case 1: return "a"; case 2: return "b" }; return "" }`},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, apply, _ := parseApply(t, c.body, c.declarations)
			if got := branchNames(s.Branches(apply)); got != c.want {
				t.Errorf("the branches are %s, want %s", got, c.want)
			}
			if got, want := branchNames(s.LargestDispatch(apply)), cmp.Or(c.widest, c.want); got != want {
				t.Errorf("the widest choice is %s, want %s", got, want)
			}
		})
	}
}

func TestRejections(t *testing.T) {
	const body = `switch c.Op {
	case "logs":
		if err := save(); err != nil { Printf(err) } // rejects
		if err := notify(); err != nil { Printf(err) }
	case "ignores":
		if m.keys[c.Key] == 0 { return nil } // rejects
		m.put()
		if m.bound == nil { return nil }
	case "hides":
		return &reply{err: m.take(c.Key)}
	case "tolerates":
		err := m.probe()
		if err != nil { m.put() }
	case "tolerates one error":
		if err := save(); err != nil { if err != ErrMissing { return err } }
		m.put()
	case "reads":
		if n, ok := m.keys[c.Key]; ok { return n }
		return reply{ErrMissing} // rejects
	case "delegates":
		if c.Key == "" { return refuse() } // rejects
		if c.Key == "*" { return m.size() }
		m.put()
	case "has misleading names":
		if c.Key != "" { m.withdraw(); return nil }
		if c.Version > 0 { m.checkout(); return nil }
	case "has a harmless helper":
		if m.store(c.Key) == 0 { m.complain(); return nil } // rejects
		m.put()
	case "delegates a read":
		return m.read(c.Key)
	case "writes first":
		m.mode++
		if err := notify(); err != nil { return nil }
	}`
	const declarations = `
	func (m *M) take(key string) error {
		if key == "" { return ErrMissing } // rejects
		return save()
	}
	func (m *M) withdraw() { m.mode-- }
	func (m *M) checkout() { m.drop() }
	func (m *M) store(key string) int { return m.keys[key] }
	func (m *M) complain() { Printf(m.mode) }
	func (m *M) read(key string) any {
		if key == "?" { return reply{ErrMissing} } // rejects
		return m.keys[key]
	}
	func refuse() any { return &reply{err: ErrMissing} }
	func (m *M) size() any { return len(m.keys) }
	func (m *M) probe() error { return ErrMissing }`

	s, apply, line := parseApply(t, body, declarations)
	var got []string
	for _, statement := range s.Rejections(apply, s.Branches(apply)) {
		got = append(got, line(statement))
	}
	for text := range strings.SplitSeq(body+declarations, "\n") {
		if want := strings.HasSuffix(text, "// rejects"); slices.Contains(got, text) != want {
			t.Errorf("%s: is a rejection: %t, want %t", text, !want, want)
		}
	}
}

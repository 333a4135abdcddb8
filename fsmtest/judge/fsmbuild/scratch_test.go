package fsmbuild

import (
	"go/ast"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/sourcetest"
)

// isScratchIn reports whether the field b is scratch, with a type, the body of Apply, and more declarations.
func isScratchIn(t *testing.T, fieldType, apply, more string) bool {
	libraries, imports := map[string]string{}, ""
	for _, l := range [][3]string{
		{"pebble", "Batch", "github.com/cockroachdb/pebble"}, {"badger", "Txn", "github.com/dgraph-io/badger/v4"},
		{"leveldb", "Batch", "github.com/syndtr/goleveldb/leveldb"}, {"bbolt", "Tx", "go.etcd.io/bbolt"},
		{"memdb", "Txn", "github.com/hashicorp/go-memdb"}, {"sql", "Tx", "database/sql"},
		{"other", "Batch", "example.com/other"},
	} {
		libraries[l[2]] = "package " + l[0] + "; type " + l[1] + ` struct{ methods }; func Each(func()) {}
			func AfterFunc(func()) {}; func Keep(any) {}
			type methods interface{ Reset(); Discard(); Abort(); Rollback() error; Set(); Empty() bool; Count() int }`
		imports += `import "` + l[2] + `";`
		more += "\nvar _ = " + l[0] + ".Each"
	}

	code := sourcetest.Load(t, "p", "package p;"+imports+"type M struct{ b, c "+fieldType+`; ok bool }
		type Twin M; var _ = M{b: M{}.c}; func (m *M) Restore() {}
		func (m *M) Apply() {`+apply+"}\n"+more, libraries)
	var commands []ast.Node
	for _, decl := range code.Functions() {
		if decl.Name.Name != "open" {
			commands = append(commands, decl)
		}
	}
	names := scratchFields(code, commands)
	return slices.Contains(names, "p.M.b") && slices.Contains(names, "p.Twin.b")
}

func TestScratchBatches(t *testing.T) {
	const (
		reset, use = "m.b.Reset();", "m.b.Set();"
		put        = "func (m *M) put() {" + use + "};"
		table      = put + "var table = []func(*M){(*M).put, func(m *M) {" + use + "}}"
		command    = "type C struct{}; func (C) Apply(m *M) {" + use + "}; var c interface{ Apply(*M) }"
	)
	// Each case has a body of Apply that discards the writes unread, and its nearest neighbour that may not.
	for name, c := range map[string]struct{ scratch, state, more string }{
		"order":     {reset + use, use + reset, ""},
		"refusal":   {"if m.ok { return };" + reset + use, "if m.ok {" + reset + "};" + use, ""},
		"deferred":  {reset + "defer " + use, "defer " + reset + use, ""},
		"goroutine": {reset + "func() {" + use + "}()", reset + "go func() {" + use + "}()", ""},
		"loop":      {"for m.ok {" + reset + use + "}", "for m.ok {" + reset + "};" + use, ""},
		"cases": {"switch { default:" + reset + use + "}",
			"switch { case m.ok:" + reset + "default:" + use + "}", ""},
		"label":       {reset + "l: for {" + use + "break l }", "if m.ok { goto l };" + reset + "l:" + use, ""},
		"other field": {reset + "m.c.Reset();" + use, "m.c.Reset();" + use + reset, ""},
		"count":       {"if m.b.Count() > 0 {" + reset + "};" + use, "if m.b.Count() > 9 {" + reset + "};" + use, ""},
		"empty":       {"if !m.b.Empty() {" + reset + "};" + use, "if m.b.Empty() {" + reset + "};" + use, ""},
		"read":        {reset + "if m.b.Empty() { return }", "if m.b.Empty() { return };" + reset, ""},
		"lazy": {"if m.b == nil { m.b = m.c } else {" + reset + "};" + use,
			"if m.b == nil { m.b = m.c };" + use, ""},
		"alias":      {"b := m.b; b.Reset(); b.Set()", "b := m.b; m.b = nil; b.Set()", ""},
		"parameter":  {"f(m.b, nil)", "f(nil, m.b)", "func f(a, b *pebble.Batch) { a.Reset(); a.Set(); b.Set() }"},
		"helper":     {reset + "m.put()", "m.put();" + reset + "m.put()", put},
		"recursion":  {reset + "m.f()", "m.f();" + reset, "func (m *M) f() { m.f();" + use + "}"},
		"callback":   {reset + "other.Each(m.put)", "other.Each(m.put);" + reset, put},
		"table":      {reset + "table[0](m)", "table[0](m);" + reset, table},
		"interface":  {reset + "c.Apply(m)", "c.Apply(m);" + reset + "C{}.Apply(m)", command},
		"Snapshot":   {reset + use, reset + "m.Snapshot() }; func (m *M) Snapshot() {" + use, ""},
		"no caller":  {reset + use, reset + "}; func Flush(m *M) {" + use, ""},
		"no command": {reset, "", "func (m *M) open() {" + reset + use + "}"},
		"appended": {"fs = append(fs, m.put);" + reset + "fs[0]()", "fs[0]();" + reset + "fs = append(fs, m.put)",
			put + "var fs []func()"},
		"timer": {reset + "other.Each(m.put)", reset + "other.AfterFunc(m.put)", put},
		"kept":  {reset + "other.Each(m.put)", reset + "other.Keep(m.put)", put},
		"queued": {reset + "q.Add(m.put); f()", "f();" + reset + "q.Add(m.put)",
			put + "var q interface{ Add(func()) }; var f func()"},
		"busy": {"if m.b != nil {" + reset + "return }; m.b = m.c;" + use,
			"if m.b != nil { return }; m.b = m.c;" + use, ""},
		"busy in else": {"if m.b == nil { return };" + reset + use,
			"if m.b == nil {} else { return };" + reset + use, ""},
		"busy after the branch": {"if m.b == nil { m.b = m.c };" + reset + use,
			"if m.b == nil { m.b = m.c;" + use + "return }", ""},
		"early return": {"m.f();" + use, "m.g();" + use,
			"func (m *M) f() {" + reset + "}; func (m *M) g() { if m.ok { return }; m.f() }"},
	} {
		for apply, want := range map[string]bool{c.scratch: true, c.state: false} {
			if got := isScratchIn(t, "*pebble.Batch", apply, c.more); got != want {
				t.Errorf("%s: got %t for %s", name, got, apply)
			}
		}
	}
}

func TestOneValuesResetDoesNotExcuseAnother(t *testing.T) {
	libraries := map[string]string{"database/sql": "package sql; type Tx struct{}; func (*Tx) Rollback() {}"}
	for fields, want := range map[string]bool{
		"a W": true, "a *Outer": true, "a I": true,
		"a, b W": false, "a, b *Outer": false, "a, b I": false, "a []W": false, "a map[int]*Outer": false,
	} {
		code := sourcetest.Load(t, "p", `package p; import "database/sql"
			type W struct{ tx *sql.Tx }; func (w *W) reset() { w.tx.Rollback() }
			type I interface{ reset() }; type Outer struct{ w W; m *M }; type Server struct{ m *M; w *W }
			type M struct{`+fields+"}; func (*M) Apply() {}; func (*M) Restore() {}", libraries)
		if got := scratchFields(code, []ast.Node{code.Files[0]}); slices.Contains(got, "p.W.tx") != want {
			t.Errorf("%s: got %q", fields, got)
		}
	}
}

func TestScratchInOtherStores(t *testing.T) {
	for fieldType, discard := range map[string]string{
		"leveldb.Batch": "m.b.Reset()",
		"*badger.Txn":   "if m.b != nil { m.b.Discard() }; m.b = new(badger.Txn)",
		"*bbolt.Tx":     "if err := m.b.Rollback(); err != nil { return }",
		"*memdb.Txn":    "m.b.Abort()",
		"*sql.Tx":       "_ = m.b.Rollback()",
		"*other.Batch":  "m.b.Reset()",
	} {
		if got := isScratchIn(t, fieldType, discard+"; m.b.Set()", ""); got != (fieldType != "*other.Batch") {
			t.Errorf("%s: got %t", fieldType, got)
		}
	}
}

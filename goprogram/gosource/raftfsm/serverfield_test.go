package raftfsm

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

func TestServerFields(t *testing.T) {
	const declarations = `type peer struct{ n int }
		type hooks struct{ OnChange func() }
		type T struct {
			hook, other, Hook func()
			hooks hooks
			peer  *peer
			log   *log.Logger
			seen, Seen map[int]int
			queue []int
		}
		`
	const (
		server = `func Serve(t *T, f func(), p *peer, l *log.Logger, h hooks) {
			t.hook, t.peer, t.log, t.hooks, t.seen, t.queue = f, p, l, h, map[int]int{}, []int{1}; raft.NewRaft() }`
		noServer = " "
		helper   = "func call(f func()) { f() /*1*/ }"
	)
	for _, c := range []struct {
		// The comments /*1*/ and /*2*/ mark the frames of the panic.
		name, apply, restore, constructor, server, more, panic string
		excused                                                bool
	}{
		{name: "a call", excused: true},
		{name: "a variable", apply: "f := t.hook\nf() /*1*/", excused: true},
		{name: "a closure", apply: "f := t.hook\nfunc() { f() /*1*/\n}()", excused: true},
		{name: "a helper", apply: "call(t.hook) /*2*/", more: helper, excused: true},
		{name: "a result", apply: "t.get()() /*1*/", more: "func (t *T) get() func() { return t.hook }", excused: true},
		{name: "a receiver", apply: "t.peer.add() /*2*/", more: "func (p *peer) add() { p.n++ /*1*/ }", excused: true},
		{name: "another struct", apply: "j := &struct{ f func() }{t.hook}\nj.f() /*1*/", excused: true},
		{name: "a slice", apply: "for _, f := range []func(){t.hook} {\nf() /*1*/ }", excused: true},
		{name: "a library", apply: "t.log.Print() /*1*/", excused: true},
		{name: "defer", apply: "defer t.hook()\nreturn 1 /*1*/", excused: true},
		{name: "a map", apply: "t.seen[0]++ /*1*/", panic: "assignment to entry in nil map", excused: true},
		{name: "an assertion", apply: "if t.hook == nil {\npanic(0) /*1*/ }", panic: "0", excused: true},
		{name: "after a guard", apply: "if t.hook != nil { t.hook() }\nt.hook() /*1*/", excused: true},
		{name: "another's guard", apply: "if t.other != nil { t.hook() } /*1*/", excused: true},
		{name: "a typed nil", apply: "var a interface{ add() } = t.peer\nif a != nil { a.add() } /*2*/",
			more: "func (p *peer) add() { p.n++ /*1*/ }", excused: true},
		{name: "a struct of hooks", apply: "t.hooks.OnChange() /*1*/", excused: true},
		{name: "an option", server: "func With(f func()) func(*T) { return func(t *T) { t.hook = f } }", excused: true},
		{name: "an argument", constructor: "with(nil)", more: "func with(f func()) *T { return &T{hook: f} }",
			server: "func Serve(f func()) { with(f) }", excused: true},
		{name: "an importer", apply: "t.Hook() /*1*/", server: noServer, excused: true},
		{name: "Restore keeps it", restore: "*t = T{hook: t.hook}", excused: true},
		{name: "Restore copies all", restore: "next := *t; next.seen = nil; *t = next", excused: true},
		{name: "Restore reopens it", restore: "t.open()", more: "func (t *T) open() { t.hook = func() {} }",
			server: "func Serve(t *T) { t.open() }", excused: true},

		{name: "nobody sets it", server: noServer},
		{name: "nor an exported one", apply: "t.Hook() /*1*/"},
		{name: "nor exported data", apply: "t.Seen[0]++ /*1*/", panic: "nil map", server: noServer},
		{name: "Close clears it", server: "func (t *T) Close() { t.hook = nil }"},
		{name: "only Restore sets it", restore: "t.hook = func() {}", server: "func Load(t *T) { t.Restore(nil) }"},
		{name: "only a getter sets it", server: "func (t *T) Len() int { t.hook = func() {}; return 0 }"},
		{name: "Restore clears it", restore: "t.hook = nil"},
		{name: "Restore resets all", restore: "*t = T{seen: t.seen}"},
		{name: "Restore creates anew", restore: "*t = *newT()"},
		{name: "Restore resets the hooks", apply: "t.hooks.OnChange() /*1*/", restore: "t.hooks = hooks{}"},
		{name: "another field", apply: "t.hook()\nt.other() /*1*/"},
		{name: "another caller", apply: "call(t.hook)\ncall(t.other) /*2*/", more: helper},
		{name: "another panic", panic: "index out of range"},
		{name: "a harmless read", apply: "if t.hook == nil { t.other() } /*1*/"},
		{name: "a guarded call", apply: "if t.Seen[0] > 0 && t.hook != nil { t.hook() } /*1*/"},
		{name: "a guarded copy", apply: "if t.hook != nil { t.other = t.hook }\nt.other() /*1*/"},
		{name: "a guarded defer", apply: "if t.hook != nil { defer t.hook() }\nreturn 1 /*1*/"},
		{name: "an early return", apply: "if t.hook == nil { return 0 }\nfor { t.hook() } /*1*/"},
		{name: "a default", apply: "f := t.hook\nif f == nil { f = t.other }\nf() /*1*/"},
		{name: "an empty queue", apply: "t.queue = append(t.queue, t.queue[0]) /*1*/", panic: "with length 0"},
		{name: "no guess", more: "func lockstepFSM() *T { return newT() }"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code := declarations + fmt.Sprintf(`func newT() *T { return %s }
				func (t *T) Apply(*raft.Log) any { %s
					return nil }
				func (t *T) Restore(io.ReadCloser) error { %s; return nil }
				%s
				%s`, cmp.Or(c.constructor, "&T{}"), cmp.Or(c.apply, "t.hook() /*1*/"), c.restore,
				cmp.Or(c.server, server), c.more)
			m, _ := findIn(t, code)

			first := m.source.Fset.Position(m.source.Root.Types.Scope().Lookup("peer").Pos())
			var stack []string
			for _, mark := range []string{"/*1*/", "/*2*/"} {
				if before, _, ok := strings.Cut(code, mark); ok {
					line := first.Line + strings.Count(before, "\n")
					stack = append(stack, fmt.Sprintf("%s:%d", filepath.Base(first.Filename), line))
				}
			}

			fields := m.ServerFields()
			text := cmp.Or(c.panic, "nil pointer dereference")
			got := slices.ContainsFunc(fields, func(f metadata.ServerField) bool { return f.Explains(text, stack) })
			if got != c.excused {
				t.Errorf("excused at %v: got %t, want %t, by %v", stack, got, c.excused, fields)
			}
		})
	}
}

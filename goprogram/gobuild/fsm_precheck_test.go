package gobuild

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

func TestPrecheck(t *testing.T) {
	longtest.Require(t, "reads the source of the standard library for each case")
	type files = map[string]string

	for _, c := range []struct {
		name    string
		files   files
		refused bool
	}{
		{"disk", files{"b.go": usesSQL}, true},
		{"cgo", files{"b.go": usesCgo}, true},
		{"library with cgo", files{"b.go": usesSpool, "spool/b.go": "package spool\nimport \"C\"\nfunc Write() {}"}, true},
		{"constructor", files{"b.go": usesSpool + "func newFSM(func()) *fsm { return nil }",
			"spool/b.go": "package spool\nfunc Write() { reserve() }"}, true},

		{"memory", files{"b.go": emptyStep, "a_test.go": "package a\n" + nativeFunction}, false},
		{"database in memory", files{"b.go": usesSQL + "const InMemory = 0\nfunc newFSM() *fsm { return &fsm{InMemory} }"},
			false},
		{"database of the server", files{"b.go": emptyStep, "c.go": strings.Replace(usesSQL, "step", "serve", 1)}, false},
		{"database only on the host", files{"b_linux.go": usesSQL, "b_wasip1.go": emptyStep}, false},
		{"ordinary program", files{"b.go": usesSQL + "type S int\nfunc New() *S { return nil }\nfunc (*S) Add() {}"}, false},
		{"a patch would cut the call", files{"b.go": usesSpool,
			"spool/b.go": "package spool\nimport \"database/sql\"\nfunc Write() { reserve(); sql.Drivers() }"}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			noCompiler := Flags{Args: []string{"-toolexec=false"}}
			if got := IsRefusedEarly(t.Context(), writeMachine(t, c.files), Options{Flags: noCompiler}); got != c.refused {
				t.Errorf("refused: %t, want %t", got, c.refused)
			}
		})
	}
}

func TestNoPrecheckAfterABuild(t *testing.T) {
	dir := writeMachine(t, map[string]string{"b.go": usesSQL})
	o := Options{Cache: usercache.At(filepath.Join(t.TempDir(), "cache"))}
	err := withSettings(t.Context(), dir, Flags{}, func(ctx context.Context) error {
		markBuilt(ctx, dir, o)
		return precheck(ctx, dir, o)
	})
	if err != nil {
		t.Error(err)
	}
}

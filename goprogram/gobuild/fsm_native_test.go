package gobuild

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

const nativeFunction = "func lockstepFSM(t testing.TB) raft.FSM { return nil }\n"

func TestDeclaresNativeFSM(t *testing.T) {
	t.Setenv("GOFLAGS", "-tags=own")
	const file = "package a\n" + nativeFunction

	for _, c := range []struct {
		name, path, text string
		want             bool
	}{
		{"internal", "a_test.go", file, true},
		{"external", "a_test.go", "package a_test\nfunc lockstepFSM(*testing.T) raft.FSM", true},
		{"tags", "a_test.go", "//go:build lockstep && own\n\n" + file, true},
		{"BOM and CRLF", "a_test.go", "\ufeff//go:build lockstep\r\n\r\npackage a\r\n" + nativeFunction, true},
		{"after a typo", "a_test.go", "package a\nfunc f() {\n" + nativeFunction, true},

		{"another tag", "a_test.go", "\ufeff//go:build ignore\r\n\r\n" + file, false},
		{"another system", "a_plan9_test.go", file, false},
		{"hidden file", "_a_test.go", file, false},
		{"no test file", "a.go", file, false},
		{"no parameter", "a_test.go", "package a\nfunc lockstepFSM() *T", false},
		{"two parameters", "a_test.go", "package a\nfunc lockstepFSM(a, b int) *T", false},
		{"method", "a_test.go", "package a\nfunc (T) lockstepFSM(t testing.TB)", false},
		{"text", "a_test.go", "package a\nvar _ = `\n" + nativeFunction + "`\n// " + nativeFunction, false},
		{"unfinished", "a_test.go", "package a\nfunc lockstepFSM", false},
	} {
		dir := testfiles.Write(t, map[string]string{c.path: c.text, "broken_test.go": "lockstepFSM {"})
		if got, err := DeclaresNativeFSM(dir); got != c.want || err != nil {
			t.Errorf("%s: got %t, %v, want %t", c.name, got, err, c.want)
		}
	}
}

package stub

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"strings"
	"testing"
)

// tinyOS imports only a part of package os.
type tinyOS struct{}

func (tinyOS) Import(path string) (*types.Package, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "os.go", "package os\nfunc Getenv(string) string", 0)
	if err != nil || path != "os" {
		return nil, errors.New("not in the build")
	}
	return new(types.Config).Check(path, fset, []*ast.File{file}, nil)
}

func TestComplete(t *testing.T) {
	const absent = "import \"os\"\n" // its names that begin with Absent stand for what only the host has
	for _, c := range []struct {
		name, target, host string
		// missing is Patch.Missing. kept and removed are parts of the patched files, and err of the error.
		missing, err  string
		kept, removed []string
	}{
		{
			name:    "function of the host",
			target:  "func Open() error { return lock(limit) }\nfunc shared() {}",
			host:    "import \"x/unix\"\nconst limit = 7\nfunc lock(int) error { return unix.Flock() }\nfunc shared() {}",
			missing: "limit lock", kept: []string{"return lock(limit)", "reached p.lock, which"}, removed: []string{"unix"},
		},
		{
			name:    "method and type of the host",
			target:  "type F struct{ h handle }\nvar _ interface{ Sync() } = F{}",
			host:    "import \"x/unix\"\ntype handle struct{ s unix.Stat }\nfunc (F) Sync() {}",
			missing: "Sync handle", kept: []string{"reached p.F.Sync, which", "s lockstepMissingType"},
		},
		{
			name:    "there is no terminal",
			target:  absent + "func F() bool { return isTerminal(1) || os.IsCygwinTerminal(2) }",
			host:    "func isTerminal(int) bool { return true }",
			missing: "isTerminal os.IsCygwinTerminal", kept: []string{"return false"}, removed: []string{"reached"},
		},
		{
			name:    "variable of the host",
			target:  "func Size() int { return size }",
			host:    "import \"os\"\nvar size = int(os.Getpagesize())\nfunc init() {}",
			missing: "size", kept: []string{"reached size in p.Size, which"}, removed: []string{"init", "var size"},
		},
		{
			name:    "path of the host",
			target:  "func Dir() string { return dir }",
			host:    "import \"path/filepath\"\nvar dir = filepath.Join(\"var\", \"spool\")",
			missing: "dir", kept: []string{"reached dir in p.Dir, which"}, removed: []string{"var dir"},
		},
		{
			name:   "init function of the host",
			target: "var size int\nfunc F() { lock() }",
			host:   "func lock() {}\nfunc init() { size = 4096 }",
			err:    "host_linux.go:5 has an init function, which would not run",
		},
		{
			name:   "initializer of the host that calls a function",
			target: "var size int\nfunc F() { lock() }\nfunc min() int { size++; return 0 }",
			host:   "func lock() {}\nvar _ = []int{int(min())}",
			err:    "host_linux.go:5 has a variable initializer that calls min",
		},
		{
			name:   "initializer of the host that calls the standard library",
			target: "var size int\nfunc F() { lock() }",
			host:   "import \"fmt\"\nfunc lock() {}\nvar n, err = fmt.Sscan(\"1\", &size)",
			err:    "calls fmt.Sscan",
		},
		{
			name:   "initializer of the host that calls a literal",
			target: "var size int\nfunc F() { lock() }",
			host:   "func lock() {}\nvar _ = func() int { size++; return 0 }()",
			err:    "a variable initializer that calls",
		},
		{
			name:   "initializers of the host without an effect",
			target: "type T struct{}\nfunc F() { lock() }",
			host: "import e \"errors\"\nfunc lock() {}\nvar _ any = (*T)(nil)\n" +
				"var a, b, c = e.New(\"a\"), make([]byte, len([]byte(\"b\"))), func() { lock() }",
			missing: "lock",
		},
		{
			name:    "initializer that calls a variable of the host",
			target:  "var size int\nvar _ = setUp()",
			host:    "var setUp = func() int { size++; return 0 }",
			missing: "setUp", kept: []string{`var _ = lockstepMissing("reached setUp in p,`},
		},
		{
			name: "only the branch traps",
			target: absent + "func F(b bool) int {\nn := 1\nif b {\nprintln(0)\nos.Absent(n)\nprintln(1)\n}\n" +
				"return 2\n}",
			missing: "os.Absent", kept: []string{"n := 1", "println(0)", "\n\n}\nreturn 2"}, removed: []string{"println(1)"},
		},
		{
			name:    "case of a switch",
			target:  absent + "func F(err error) int {\nswitch err {\ncase os.Absent:\nreturn 1\n}\nreturn 2\n}",
			missing: "os.Absent", kept: []string{"reached os.Absent in p.F"}, removed: []string{"return"},
		},
		{
			name: "constants keep their values, or are removed",
			target: absent + "const (\nA = os.Absent + iota\nB\nC = iota\n)\nvar _ [2]int = [C]int{}\n" +
				"func F() int { return B }",
			missing: "os.Absent", kept: []string{"reached B in p.F"},
		},
		{
			name:    "variable without an effect",
			target:  absent + "var V = os.Getenv(\"A\") == os.Absent()\nfunc F() bool { return V }",
			missing: "os.Absent", kept: []string{"var _ = 0", "reached V in p.F"},
		},
		{
			name:    "variable with an effect",
			target:  absent + "var V = register(os.Absent)\nfunc register(int) int { return 0 }",
			missing: "os.Absent", kept: []string{`var _ = lockstepMissing("reached os.Absent in p,`},
		},
		{
			name:    "assembly of the host",
			target:  "//go:noescape\nfunc sum(b []byte) int",
			missing: "sum", kept: []string{"reached p.sum, which"}, removed: []string{"noescape"},
		},
		{
			name: "no files for the target",
			host: "import \"C\"\nfunc Open(C.int) {}\nconst Size = 8",
			kept: []string{"reached p.Open, which", "Size = 8"},
		},
		{
			name: "methods of undefined types",
			target: absent + "type F struct{}\n//go:noinline\nfunc (old) Lock() { os.Getenv(\"A\") }\n" +
				"func (o *older) Lock() {}\nfunc (o *oldest[T]) Lock(T) {}",
			host:    "func (F) Lock() {}",
			missing: "old older oldest", kept: []string{"reached p.F.Lock, which"}, removed: []string{"old", "noinline"},
		},
		{name: "another error", target: `var n int = ""`, err: "nothing is missing"},
		{
			name:   "another error besides",
			target: "func F() { lock() }\nfunc G() int { return \"\" }",
			host:   "func lock() {}",
			err:    "no missing declaration: target.go:3",
		},
		{name: "length of an array", target: absent + "type T [os.Absent]byte", err: "no missing declaration"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := Package{Path: "p", Name: "p", Importer: tinyOS{}, IsStandard: func(path string) bool { return path == "os" }}
			if c.target != "" {
				p.Files = map[string][]byte{"target.go": []byte("package p\n" + c.target)}
			}
			p.HostFiles = map[string][]byte{"host_linux.go": []byte("//go:build linux\n\npackage p\n" + c.host)}

			patch, err := Complete(p)
			if err != nil || c.err != "" {
				if err == nil || c.err == "" || !strings.Contains(err.Error(), c.err) {
					t.Fatalf("got the error %v, want %q", err, c.err)
				}
				return
			}
			if got := strings.Join(patch.Missing, " "); got != c.missing {
				t.Errorf("missing are %q, want %q", got, c.missing)
			}

			all := string(patch.Files["target.go"]) + string(patch.Files["lockstep_host_host_linux_stub.go"])
			for _, part := range c.kept {
				if !strings.Contains(all, part) {
					t.Errorf("%q is not in:\n%s", part, all)
				}
			}
			for _, part := range append(c.removed, "go:build") {
				if strings.Contains(all, part) {
					t.Errorf("%q is still in:\n%s", part, all)
				}
			}
		})
	}
}

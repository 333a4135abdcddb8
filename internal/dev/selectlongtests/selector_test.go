package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestSelector_Tests(t *testing.T) {
	const plain = "func TestPlain(t *testing.T) { hash.Short(); quick.Use() }\n"
	for name, c := range map[string]struct{ code, want string }{
		"nothing skips": {"", ""},
		"short":         {"func TestA(t *testing.T) { if testing.Short() { return } }", "TestA"},
		"needs root":    {`func TestA(t *testing.T) { t.Skipf("not root") }`, "TestA"},
		"helpers":       {"func TestA() { a() }\nfunc a() { a(); b() }\nfunc b() { t.SkipNow() }", "TestA"},
		"method":        {"func TestA() { start().run() }\nfunc (r *rig) run() { r.t.Skip() }", "TestA"},
		"interface":     {"func FuzzA() { use(&rig{}) }\nfunc (r *rig) Run() { r.t.Skip() }", "FuzzA"},
		"table":         {"func TestA() { run(cases) }\nvar cases = []func() bool{testing.Short}", "TestA"},
		"other package": {"func TestA() { renamed.Start() }", "TestA"},
		"script":        {"func TestA() { testscript.Run() }", "TestA"},
		"TestMain":      {"func TestMain() { _ = testing.Short() }\nfunc ExampleA() {}", "ExampleA TestPlain"},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			err := os.CopyFS(root, fstest.MapFS{
				"quick/q.go": {Data: []byte("package quick\nfunc Use() {}")},
				"slow/s.go":  {Data: []byte("package slow\nfunc Start() { t.Skip() }")},
				"p/p_test.go": {Data: []byte("package p\nimport (\"" + modulePath + "quick\"; renamed \"" + modulePath +
					"slow\"; \"" + scriptPackage + "\")\n" + plain + c.code)},
			})
			if err != nil {
				t.Fatal(err)
			}
			tests, err := newSelector(root).tests("./p")
			if got := strings.Join(tests, " "); err != nil || got != c.want {
				t.Errorf("selected %q (%v), want %q", got, err, c.want)
			}
		})
	}
}

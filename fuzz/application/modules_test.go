package application

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// Either step may be the first to compile the standard library.
func TestCompilingAPackageIsASlowStep(t *testing.T) {
	t.Setenv("GOCACHE", t.TempDir())
	var ended []string
	slow := func(step string) func() {
		return func() { ended = append(ended, step) }
	}

	// The folder has no package, so nothing is compiled.
	dir := t.TempDir()
	app := &App{Spec: Spec{Modules: []string{"bank=" + dir}}, Slow: slow}
	app.Spec.SelectFSM(t.Context(), slow)
	if _, err := app.ReadModule(t.Context(), dir); err == nil {
		t.Error("an empty folder was built")
	}

	plain := "building package " + dir + " for WebAssembly"
	cold := plain + " (slow the first time: compiles the standard library)"
	if want := []string{plain, cold, plain, cold}; !slices.Equal(ended, want) {
		t.Errorf("the steps are %q, want %q", ended, want)
	}
}

func TestAWarmBuildIsNotCalledTheFirst(t *testing.T) {
	var last string
	app := &App{Slow: func(step string) func() {
		return func() { last = step }
	}}

	// The package is compiled, and then refused.
	dir := testfiles.Write(t, map[string]string{"go.mod": "module m\ngo 1.24", "a.go": `package a; import _ "runtime"`})
	for range 2 {
		if _, err := app.ReadModule(t.Context(), dir); err == nil {
			t.Fatal("a package without New was built")
		}
	}
	if want := "building package " + dir + " for WebAssembly"; last != want {
		t.Errorf("the step is %q, want %q", last, want)
	}
}

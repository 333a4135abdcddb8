package application

import (
	"slices"
	"testing"
)

// Either step may be the first to compile the standard library.
func TestCompilingAPackageIsASlowStep(t *testing.T) {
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

	want := "building package " + dir + " for WebAssembly (slow the first time: compiles the standard library)"
	if !slices.Equal(ended, []string{want, want}) {
		t.Errorf("the steps are %q, want %q twice", ended, want)
	}
}

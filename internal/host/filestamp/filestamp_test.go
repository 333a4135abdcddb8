package filestamp

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func inputsOf(paths ...string) (inputs []Input) {
	for _, path := range paths {
		inputs = append(inputs, Input{Path: path})
	}
	return inputs
}

func TestChanges(t *testing.T) {
	write := func(name string) func() error {
		return func() error { return os.WriteFile(name, []byte("new"), 0o644) }
	}
	then := time.Unix(1e9, 0)

	for name, test := range map[string]struct {
		change  func() error
		noticed bool
	}{
		"an edit of the same length": {write("a.go"), true},
		"a new file":                 {write("b.go"), true},
		"a file that was missing":    {write("sub/go.work"), true},
		"a removal":                  {func() error { return os.Remove("a.go") }, true},
		"a replacement with the old time": {func() error {
			return errors.Join(write("sub/a")(), os.Chtimes("sub/a", then, then), os.Rename("sub/a", "a.go"))
		}, true},
		"a swap file": {write(".a.go.swp"), false},
		"a backup":    {write("a.go~"), false},
		"a test":      {write("a_test.go"), false},
		"a log":       {write("up.log"), false},
	} {
		t.Chdir(testfiles.Write(t, map[string]string{"a.go": "old", "up.log": "", "sub/x": ""}))
		if err := os.Chtimes("a.go", then, then); err != nil {
			t.Fatal(err)
		}
		w := NewWatch(func() []Input { return inputsOf(".", "a.go", filepath.Join("sub", "go.work")) })
		w.Mark()
		if err := test.change(); err != nil {
			t.Fatal(err)
		}
		if noticed := w.HasChanged(); noticed != test.noticed {
			t.Errorf("%s: noticed is %t", name, noticed)
		}
	}
}

func TestNoEditIsMissed(t *testing.T) {
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(text), 0o644))
		if err != nil {
			t.Fatal(err)
		}
	}
	afterList := func() {}
	w := NewWatch(func() []Input {
		defer afterList()
		here, _ := filepath.Glob("*.go")
		imported, _ := filepath.Glob("lib/*/*.go")
		return inputsOf(append(append(here, imported...), ".")...)
	})
	isDue := func() bool { // the first poll may see the change, and then waits
		w.Poll()
		return w.Poll()
	}
	wantBuild := func(after string) {
		t.Helper()
		if !isDue() {
			t.Fatalf("no build follows %s", after)
		}
		if w.Mark(); isDue() {
			t.Fatalf("a second build follows %s", after)
		}
	}

	write("lib/README", "")
	wantBuild("the start")
	write("a.go", "1")
	if w.Poll() {
		t.Error("a build begins while files are being saved")
	}
	wantBuild("a new file")

	afterList = func() { write("b.go", "1"); afterList = func() {} }
	w.Mark()
	wantBuild("a file that appears just after the list")
	write("b.go", "22")
	wantBuild("an edit of that file")

	write("temporary", "")
	w.HasChanged() // the build is discarded
	os.Remove("temporary")
	wantBuild("a change that was undone")

	write("lib/util/u.go", "")
	w.Extend()
	wantBuild("a package that was imported before it existed")
}

// On a file system with a coarse clock, the attributes would miss the second edit.
func TestRecentFileIsStampedByItsContents(t *testing.T) {
	path := filepath.Join(testfiles.Write(t, map[string]string{"a.go": "one"}), "a.go")
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	first := fileStamp(path, info, "")
	if time.Since(Changed(path)) >= LongestTick {
		t.Skip("the file is no longer recent")
	}

	if err := os.WriteFile(path, []byte("two"), 0o644); err != nil {
		t.Fatal(err)
	}
	if second := fileStamp(path, info, first); second == first {
		t.Errorf("both edits have the stamp %s", first)
	}
}

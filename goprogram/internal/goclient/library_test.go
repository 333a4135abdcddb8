package goclient

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

func mustWrite(t *testing.T, dir string) Written {
	t.Helper()
	w, err := Write(Program{Name: "app", Path: "m/app"}, dir)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// Two modules of a workspace have a copy each, and a module's clients share one.
func TestErrorsMatchAcrossCopies(t *testing.T) {
	t.Chdir(testfiles.Write(t, map[string]string{"go.work": "go 1.27\nuse (\n./a\n./a/b\n)",
		"a/go.mod": "module example.com/a\ngo 1.21", "a/b/go.mod": "module \"example.com/b\" // quoted\ngo 1.27",
		"a/main.go": `package main
		import ("errors"; "fmt"; "example.com/a/one"; "example.com/a/deep/two"; "example.com/b/three")
		var _ one.Config = two.Config{}
		func main() {
			for i, err := range []error{one.ErrRefused, one.ErrUnknown, one.ErrPanic, one.ErrResultLost} {
				for j, target := range []error{three.ErrRefused, three.ErrUnknown, three.ErrPanic, three.ErrResultLost,
					errors.New(err.Error())} {
					if errors.Is(fmt.Errorf("M: %w", err), target) != (i == j) {
						panic(fmt.Sprint(err, " and ", target))
					}
				}
			}
		}`}))

	var copies []string
	for _, dir := range []string{"a/one", "a/deep/two", "a/b/three"} {
		copies = append(copies, mustWrite(t, dir).Copy)
	}
	if got := fmt.Sprintf("%q", copies); got != `["a/internal/lockstep_client" "" "a/b/internal/lockstep_client"]` {
		t.Errorf("the copies are %s", got)
	}
	runGo(t, "a", "run", ".")
}

func TestAnotherReleasesCopyIsReplaced(t *testing.T) {
	const old = copyHeader + "\r\npackage client"
	t.Chdir(testfiles.Write(t, map[string]string{"go.mod": "module m", copyDir + "/call.go": old,
		copyDir + "/gone.go": old, copyDir + "/exactjson/gone.go": old, copyDir + "/OWNERS": "me",
		copyDir + "/.#call.go": "an editor's"}))
	mustWrite(t, "api")

	for name, want := range map[string]bool{"gone.go": false, "exactjson/gone.go": false, "source.go": false,
		"call_test.go": false, "OWNERS": true, "exactjson/doc.go": true} {
		if _, err := os.Stat(filepath.Join(copyDir, name)); (err == nil) != want {
			t.Errorf("%s: %v, but it should exist: %t", name, err, want)
		}
	}
	want, _ := libraryFiles()
	if got, _ := os.ReadFile(copyDir + "/call.go"); string(got) != string(want["call.go"]) {
		t.Errorf("call.go has %.200q", got)
	}

	// The copy is repaired also if the client is up to date.
	if w := mustWrite(t, "api"); w.IsChanged || w.Copy != "" {
		t.Errorf("a second run has written %+v", w)
	}
	if err := os.Remove(copyDir + "/call.go"); err != nil {
		t.Fatal(err)
	}
	if w := mustWrite(t, "api"); w.IsChanged || w.Copy != copyDir {
		t.Errorf("after a removal, it has written %+v", w)
	}
}

func TestPlacesThatCannotHaveACopy(t *testing.T) {
	for _, test := range []struct {
		files     map[string]string
		dir, want string
	}{
		{files: map[string]string{"other/go.mod": "module m"}, dir: "api", want: "api is in no Go module"},
		{files: map[string]string{"go.mod": "go 1.27"}, dir: "api", want: "has no module line"},
		{files: map[string]string{"go.mod": "module m"}, dir: copyDir + "/api", want: "name another directory"},
		{files: map[string]string{"go.mod": "module m", "internal/go.mod": "module n"}, dir: "api",
			want: "belongs to the module in"},
		{files: map[string]string{"go.mod": "module m", copyDir + "/mine.go": "package mine"}, dir: "api",
			want: "mine.go was not generated"},
	} {
		t.Chdir(testfiles.Write(t, test.files))
		if _, err := Write(Program{}, test.dir); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("got %v, want %q", err, test.want)
		}
		for _, path := range []string{test.dir + "/client.go", copyDir + "/call.go"} {
			if _, err := os.Stat(path); err == nil {
				t.Errorf("%s: %s was written", test.want, path)
			}
		}
	}
}

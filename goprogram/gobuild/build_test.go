package gobuild

import (
	"bytes"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testfiles"
)

// usesLibrary is a program that imports another module. Its files have a byte-order mark and CRLF line ends.
var usesLibrary = map[string]string{
	"app/go.mod": "module app\r\ngo 1.24\r\nrequire example.com/lib v0.0.0\r\nreplace example.com/lib => ../lib\r\n",
	"app/a.go": "\ufeffpackage a\r\nimport \"example.com/lib\"\r\ntype T struct{ n lib.N }\r\n" +
		"func New() *T { return &T{} }\r\n//lockstep:query\r\nfunc (t *T) Get() lib.N { return t.n }\r\n",
	"lib/go.mod": "module example.com/lib\ngo 1.24\n",
	"lib/lib.go": "package lib\ntype N int\n",
}

func mustBuild(t *testing.T, dir string) []byte {
	t.Helper()
	m, err := Build(t.Context(), dir, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(m.Wasm, []byte(`"get" : () -> (int64) query`)) {
		t.Fatal("the module lacks the query get")
	}
	return m.Wasm
}

func TestBuildIsReproducibleAndWritesNothing(t *testing.T) {
	dir := testfiles.Write(t, usesLibrary)
	t.Setenv("GOFLAGS", "") // a module records some flags, such as -asmflags
	first := mustBuild(t, dir+"/app")
	t.Setenv("GOFLAGS", "-race -cover -ldflags=-s") // meant for the host
	if !bytes.Equal(first, mustBuild(t, testfiles.Write(t, usesLibrary)+"/app")) {
		t.Error("a copy in another directory gives another module")
	}
	if bytes.Contains(first, []byte("regexp/syntax")) {
		t.Error("the module contains package regexp, which the program does not import")
	}

	var found []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		if strings.Contains(name, "/") {
			found = append(found, name)
		}
		return err
	})
	if want := slices.Sorted(maps.Keys(usesLibrary)); err != nil || !slices.Equal(found, want) {
		t.Errorf("the directory has %v (%v), want %v", found, err, want)
	}
}

// allowWorkspaces lets the go command find a test's go.work, even if the caller has set GOWORK, as .ci/tracked does.
func allowWorkspaces(t *testing.T) { t.Setenv("GOWORK", "") }

func TestBuildInWorkspace(t *testing.T) {
	longtest.Require(t, "links a module")
	allowWorkspaces(t)
	files := maps.Clone(usesLibrary)
	files["app/go.mod"], files["go.work"] = "module app\ngo 1.24\n", "go 1.24\nuse ./app\nuse ./lib\n"
	mustBuild(t, testfiles.Write(t, files)+"/app")
}

func TestBuildWithVendorDirectory(t *testing.T) {
	longtest.Require(t, "links a module")
	dir := testfiles.Write(t, usesLibrary)
	if out, err := exec.Command("go", "-C", dir+"/app", "mod", "vendor").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := os.RemoveAll(dir + "/lib"); err != nil {
		t.Fatal(err)
	}
	mustBuild(t, dir+"/app")
}

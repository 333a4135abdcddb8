package native

import (
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
)

func TestInsertionsKeepTheirOrder(t *testing.T) {
	const text = "\uFEFFf() error\r\n"
	file := token.NewFileSet().AddFile("", -1, len(text))
	start := file.Pos(strings.Index(text, "error"))

	got := Insert(file, []byte(text), []Insertion{{start + 5, ")"}, {start, "("}, {start, "err "}})
	if want := "\uFEFFf() (err error)\r\n"; string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSupportImportsOnlyItsCopies(t *testing.T) {
	files := map[string][]byte{}
	if err := addSupport(files, &gobuild.Package{ModulePath: "user.example/m", ModuleDir: "/m"}); err != nil {
		t.Fatal(err)
	}

	own := 0
	for path, text := range files {
		syntax, err := parser.ParseFile(token.NewFileSet(), path, text, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range syntax.Imports {
			imported := strings.Trim(spec.Path.Value, `"`)
			if !strings.Contains(imported, ".") {
				continue
			}
			own++
			if files[filepath.Join(strings.TrimPrefix(imported, "user.example"), "doc.go")] == nil {
				t.Errorf("%s imports %s, of which there is no copy", path, imported)
			}
		}
	}
	if own == 0 {
		t.Error("no copy imports another")
	}
}

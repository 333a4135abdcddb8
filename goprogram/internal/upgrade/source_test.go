package upgrade

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/types"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// sample is a package of one file. A path below m is the user's, one with a dot a library's, and any other stands for
// a package of the standard library.
type sample struct{ path, text string }

// fixture is a Source that was checked in memory, with the diagnostics that it has received.
type fixture struct {
	*Source
	diagnostics []string // "warning: TEXT" or "refusal: TEXT"
}

// samples imports the packages that have been checked so far.
type samples map[string]*types.Package

func (s samples) Import(path string) (*types.Package, error) {
	if s[path] == nil {
		return nil, fmt.Errorf("no earlier sample has the path %s", path)
	}
	return s[path], nil
}

// newFixture checks packages, each after those that it imports. The last is the root.
func newFixture(t *testing.T, packages ...sample) *fixture {
	t.Helper()
	code, imported, texts := gosource.NewCode(nil), samples{}, map[string]string{}
	code.Importer = imported
	for _, p := range packages {
		name := filepath.Join(p.path, "a.go")
		texts[name] = p.text
		file, err := parser.ParseFile(code.Fset, name, p.text, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}

		l := &gosource.Listed{ImportPath: p.path, Name: file.Name.Name, Dir: p.path, GoFiles: []string{"a.go"}}
		code.All = append(code.All, l)
		if p.path == "m" || strings.HasPrefix(p.path, "m/") {
			l.Module = &gosource.ListedModule{Path: "m", Main: true}
			if err = code.AddPackage(l, file); err == nil {
				imported[p.path] = code.Root.Types
			}
		} else {
			l.Standard = !strings.Contains(p.path, ".")
			imported[p.path], err = (&types.Config{Importer: imported}).Check(p.path, code.Fset, []*ast.File{file}, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	f := &fixture{}
	f.Source = &Source{
		Effects:    effects.New(code),
		Code:       code,
		ReadFile:   func(path string) ([]byte, error) { return []byte(texts[path]), nil },
		OneofCases: func(types.Type) []*types.Named { return nil },
		Report:     f.record,
	}
	return f
}

func (f *fixture) record(d Diagnostic) {
	kind := "warning: "
	if d.IsRefusal {
		kind = "refusal: "
	}
	f.diagnostics = append(f.diagnostics, kind+d.Text)
}

// program returns the program of the root's New, with the exported methods of its state.
func (f *fixture) program() Program {
	p := Program{New: f.Root.Types.Scope().Lookup("New").(*types.Func), Directives: NewDirectives(f.Source)}
	p.State = p.New.Signature().Results().At(0).Type()
	for selection := range types.NewMethodSet(p.State).Methods() {
		if selection.Obj().Exported() {
			p.Methods = append(p.Methods, selection.Obj().(*types.Func))
		}
	}

	for _, user := range f.UserPackages {
		f.readDirectives(p.Directives, user.Files[0])
	}
	p.Directives.Resolve(p.State)
	return p
}

func (f *fixture) readDirectives(d *Directives, file *ast.File) {
	documented := map[*ast.CommentGroup]*types.Func{}
	for _, decl := range file.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok {
			documented[fn.Doc] = f.Info.Defs[fn.Name].(*types.Func)
		}
	}

	for _, group := range file.Comments {
		for _, c := range group.List {
			switch words := strings.Fields(c.Text); words[0] {
			case "//lockstep:drop":
				d.ReadDrop(c.Pos(), words[1:])
			case "//lockstep:version":
				d.ReadVersion(c.Pos(), words[1:])
			case "//lockstep:migrate":
				d.ReadMigration(c.Pos(), documented[group], words[1:])
			}
		}
	}
}

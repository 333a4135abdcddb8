package native

import (
	"cmp"
	"embed"
	"fmt"
	"go/ast"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/canister/candid"
	"github.com/lockstep-raft/lockstep/chaos/ddmin"
	"github.com/lockstep-raft/lockstep/goprogram"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/clientjson"
)

// This file builds the overlay of a user's test binary: a map from paths to the contents that the go command sees
// there. It has the user's files with inserted calls, and copies of the support packages that those calls need.

// supportFiles has the source of the packages that are compiled into the user's test binary.
//
//go:embed wire/*.go record/tap/*.go search/remix/*.go search/probe/*.go
var supportFiles embed.FS

const (
	// lockstepPrefix begins the import paths of Lockstep, which the user's module cannot import.
	lockstepPrefix = "github.com/lockstep-raft/lockstep/"
	// supportDir is the folder in the user's module for the copies of the support packages.
	supportDir = "lockstep_support"
	// MachineFolder is the folder in the user's module for the packages that a raft.FSM's test binary gains. The
	// underscore hides it from the pattern ./... .
	MachineFolder = "_lockstep"
)

// SupportPath returns the import path of a support package in p's module. folder is relative to this package, for
// example "record/tap".
func SupportPath(p *gobuild.Package, folder string) string {
	return path.Join(p.ModulePath, supportDir, "native", folder)
}

// SupportFile returns the path of a file in the copy of a support package. folder is as in SupportPath.
func SupportFile(p *gobuild.Package, folder, name string) string {
	return filepath.Join(p.ModuleDir, supportDir, "native", folder, name)
}

// Insertion is a text to insert into a source file. It must have no newline, so that lines keep their numbers.
type Insertion struct {
	At   token.Pos
	Text string
}

// Instrument returns an overlay for gobuild.TestBuild in which each file of p's module has the insertions that edit
// returns for it. An edited file imports the support package in folder as "lockstep_" and its name, so an insertion can
// call, for example, lockstep_tap.Enter.
func Instrument(p *gobuild.Package, folder string, edit func(*ast.File) []Insertion) (map[string][]byte, error) {
	files := map[string][]byte{}
	if err := cmp.Or(addSupport(files, p), addJSONHeaders(files, p)); err != nil {
		return nil, err
	}

	imported := fmt.Sprintf("; import lockstep_%s %q", path.Base(folder), SupportPath(p, folder))
	for _, own := range p.Own {
		if !own.InModule {
			continue
		}
		for _, syntax := range own.Files {
			insertions := edit(syntax)
			if len(insertions) == 0 {
				continue
			}

			file := p.Fset.File(syntax.Package)
			text, err := p.ReadFile(file.Name())
			if err != nil {
				return nil, err
			}
			if len(text) != file.Size() { // the positions would be wrong
				return nil, fmt.Errorf("%s has changed", file.Name())
			}
			files[file.Name()] = Insert(file, text, append(insertions, Insertion{syntax.Name.End(), imported}))
		}
	}
	return files, nil
}

// Insert returns the text of a file with the insertions. Those at one position keep their order.
func Insert(file *token.File, text []byte, insertions []Insertion) (out []byte) {
	slices.SortStableFunc(insertions, func(a, b Insertion) int { return cmp.Compare(a.At, b.At) })
	done := 0
	for _, i := range insertions {
		out = append(append(out, text[done:file.Offset(i.At)]...), i.Text...)
		done = file.Offset(i.At)
	}
	return append(out, text[done:]...)
}

// addSupport adds copies of supportFiles, and of the packages of Lockstep that they import. It rewrites the imports to
// refer to the copies.
func addSupport(files map[string][]byte, p *gobuild.Package) error {
	copies := `"` + p.ModulePath + "/" + supportDir + "/"
	imports := strings.NewReplacer(`"`+lockstepPrefix+"fuzz/", copies, `"`+lockstepPrefix+"goprogram/", copies,
		`"`+lockstepPrefix+"chaos/", copies)

	for _, tree := range []struct {
		from         fs.FS
		root, parent string
	}{
		{supportFiles, ".", "native"},
		{ddmin.Copied, ".", "ddmin"},
		{goprogram.Copied, "guest/codec", ""},
		{goprogram.Copied, "guest/rename", ""},
	} {
		sources, err := goprogram.EmbeddedSources(tree.from, tree.root)
		if err != nil {
			return err
		}
		for name, text := range sources {
			copied := gobuild.LanguageVersion + imports.Replace(text)
			files[filepath.Join(p.ModuleDir, supportDir, tree.parent, name)] = []byte(copied)
		}
	}
	return nil
}

// addJSONHeaders adds a generated file to the copy of package wire. The file fills in wire.JSONHeaders for each method
// of p whose argument or reply holds a JSON value.
func addJSONHeaders(files map[string][]byte, p *gobuild.Package) error {
	d, err := candid.Parse(p.Candid)
	if err != nil {
		return err
	}
	header := func(types []*candid.Type) []byte {
		if !clientjson.HasValue(types) {
			return nil
		}
		return candid.Header(types)
	}

	file := []byte(gobuild.LanguageVersion + "package wire\n\nfunc init() {\nLinkJSONValues()\n")
	for _, name := range slices.Sorted(maps.Keys(d.Methods)) {
		args, results := header(d.Methods[name].Args), header(d.Methods[name].Results)
		if args != nil || results != nil {
			file = fmt.Appendf(file, "JSONHeaders[%q] = Headers{Args: %q, Results: %q}\n", name, args, results)
		}
	}
	files[SupportFile(p, "wire", "headers.go")] = append(file, "}\n"...)
	return nil
}

// AddOneofs adds a test file to the package own, which registers the cases of p's protobuf oneofs with package wire.
func AddOneofs(files map[string][]byte, p *gobuild.Package, own gobuild.OwnPackage) {
	if len(p.Oneofs) == 0 {
		return
	}

	var imports, cases strings.Builder
	for i, c := range p.Oneofs {
		fmt.Fprintf(&imports, "import lockstep_%d %q\n", i, c.Obj().Pkg().Path())
		fmt.Fprintf(&cases, "(*lockstep_%d.%s)(nil), ", i, c.Obj().Name())
	}
	files[filepath.Join(own.Dir, "lockstep_oneofs_test.go")] = fmt.Appendf(nil,
		"%spackage %s_test\n\n%simport lockstep_wire %q\n\nfunc init() { lockstep_wire.AddOneofCases(%s) }\n",
		gobuild.LanguageVersion, own.Types.Name(), &imports, SupportPath(p, "wire"), &cases)
}

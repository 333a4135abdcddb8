package record

import (
	_ "embed"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/native"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/record/tap"
	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/wire"
	"github.com/lockstep-raft/lockstep/internal/gobuild"
	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

//go:embed logtap/logtap.go
var logtapSource string

// logtapFolder is the place of package logtap in the user's module. The underscore hides it from the pattern ./... .
const logtapFolder = "_lockstep/logtap"

// sandboxSetup is the setup of package logtap in the sandbox. It does what tap.Start does.
var sandboxSetup = fmt.Sprintf(`
	log := os.TempDir() + "/" + %q
	create = func() (*os.File, error) { return os.Create(log) }

	dir, err := os.ReadFile(%q)
	if err == nil {
		err = os.Chdir(string(dir))
	}
	if err != nil {
		panic(err)
	}
`, wire.LogFile, tap.DirFile)

// applyMethods returns the methods through which the raft.FSM of p gets its entries.
func applyMethods(p *gobuild.Package) []*types.Func {
	if p.FSM.ApplyBatch == nil {
		return []*types.Func{p.FSM.Apply}
	}
	return []*types.Func{p.FSM.Apply, p.FSM.ApplyBatch}
}

// tapMachine returns the files of an overlay in which the raft.FSM of p logs its entries. setup is the body of an init
// function of package logtap. read returns a file as the host's compiler sees it.
func tapMachine(p *gobuild.Package, setup string, read func(string) ([]byte, error)) (map[string][]byte, error) {
	folder := filepath.Join(p.ModuleDir, logtapFolder)
	files := map[string][]byte{
		filepath.Join(folder, "logtap.go"): []byte(native.LanguageVersion + logtapSource),
		filepath.Join(folder, "setup.go"):  []byte("package logtap\n\nimport \"os\"\n\nfunc init() {" + setup + "}\n"),
	}

	for _, method := range applyMethods(p) {
		declares := func(own gobuild.OwnPackage) bool { return own.InModule && own.Types.Path() == method.Pkg().Path() }
		if !slices.ContainsFunc(p.Own, declares) || gotypes.IsAbstract(method) {
			return nil, fmt.Errorf("%s has no body in the module %s: give %s a method %s that calls it",
				method.FullName(), p.ModulePath, p.FSM.Type.Obj().Name(), method.Name())
		}

		// Both methods may be in one file.
		name := p.Fset.File(method.Pos()).Name()
		var err error
		if files[name] == nil {
			files[name], err = read(name)
		}
		if err == nil {
			files[name], err = tapMethod(files[name], method, path.Join(p.ModulePath, logtapFolder))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return files, nil
}

// tapMethod returns the text of a file in which a method calls package logtap. It parses the text again, since the
// analyzed file may be patched for a replica.
func tapMethod(text []byte, method *types.Func, logtapPath string) ([]byte, error) {
	fset := token.NewFileSet()
	syntax, err := parser.ParseFile(fset, "", text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	for _, d := range syntax.Decls {
		d, ok := d.(*ast.FuncDecl)
		if !ok || !isDeclarationOf(d, method) {
			continue
		}

		in, alias := &instrumenter{}, "lockstep_"+method.Name()
		statement := fmt.Sprintf("defer %s.Enter(%s, %s)();", alias, in.names(d.Recv)[0], in.names(d.Type.Params)[0])
		return native.Insert(fset.File(syntax.Package), text, append(in.insertions,
			native.Insertion{At: d.Body.Lbrace + 1, Text: statement},
			native.Insertion{At: syntax.Name.End(), Text: fmt.Sprintf("; import %s %q", alias, logtapPath)})), nil
	}
	return nil, fmt.Errorf("the file does not declare %s", method.FullName())
}

func isDeclarationOf(d *ast.FuncDecl, method *types.Func) bool {
	if d.Name.Name != method.Name() || d.Recv.NumFields() != 1 || d.Type.Params.NumFields() != 1 || d.Body == nil {
		return false
	}

	// The first name in a receiver's type is that of the type, or of an alias.
	receiver := gotypes.Receiver(method)
	for id := range gosource.Nodes[*ast.Ident](d.Recv.List[0].Type) {
		named := method.Pkg().Scope().Lookup(id.Name)
		return named != nil && receiver != nil && gotypes.WithoutPointer(named.Type()) == receiver.Origin()
	}
	return false
}

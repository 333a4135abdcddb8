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

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/fuzz/native/record/tap"
	"github.com/lockstep-raft/lockstep/fuzz/native/wire"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// This file taps a raft.FSM: it builds an overlay in which Apply and ApplyBatch pass their entries to package logtap.

//go:embed logtap/logtap.go
var logtapSource string

// logtapFolder is the place of package logtap in the user's module.
const logtapFolder = native.MachineFolder + "/logtap"

// sandboxSetup is the body of logtap's init function in the sandboxed tests of a module's package. Like tap.Start, it
// chooses the log file, and enters the package's directory.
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

// Tap identifies a method whose entries are logged: the Apply or ApplyBatch of a raft.FSM.
type Tap struct {
	// Label names the machine's type for the native judge, and is "" for a module (see logtap.Enter).
	Label string
	// File is the path of the file that declares the method.
	File string
	// Method is the method's name.
	Method string
	// Receivers has the name of the receiver's type, and the aliases of that type.
	Receivers []string
}

// NewTap returns the tap for a method with a body, which file declares.
func NewTap(label, file string, method *types.Func) Tap {
	t := Tap{Label: label, File: file, Method: method.Name()}
	receiver := gotypes.Receiver(method).Origin()
	for _, name := range gotypes.Objects[*types.TypeName](method.Pkg()) {
		if gotypes.WithoutPointer(name.Type()) == receiver {
			t.Receivers = append(t.Receivers, name.Name())
		}
	}
	return t
}

// Taps are the methods that log their entries in one build.
type Taps struct {
	// ModulePath and ModuleDir describe the module that gets package logtap.
	ModulePath, ModuleDir string
	Methods               []Tap
}

// tapsOf returns the taps for the raft.FSM that is the program of p. It fails if a method has no body in the user's
// module, since nothing could be inserted there.
func tapsOf(p *gobuild.Package) (*Taps, error) {
	taps := &Taps{ModulePath: p.ModulePath, ModuleDir: p.ModuleDir}
	for _, method := range []*types.Func{p.FSM.Apply, p.FSM.ApplyBatch} {
		if method == nil {
			continue
		}
		declares := func(own gobuild.OwnPackage) bool { return own.InModule && own.Types.Path() == method.Pkg().Path() }
		if !slices.ContainsFunc(p.Own, declares) || gotypes.IsAbstract(method) {
			return nil, fmt.Errorf("%s has no body in the module %s: give %s a method %s that calls it",
				method.FullName(), p.ModulePath, p.FSM.Type.Obj().Name(), method.Name())
		}
		taps.Methods = append(taps.Methods, NewTap("", p.Fset.File(method.Pos()).Name(), method))
	}
	return taps, nil
}

// files returns an overlay in which the methods log their entries. setup is the body of an init function of package
// logtap. read returns a file as the host's compiler sees it.
func (t *Taps) files(setup string, read func(string) ([]byte, error)) (map[string][]byte, error) {
	folder := filepath.Join(t.ModuleDir, logtapFolder)
	files := map[string][]byte{
		filepath.Join(folder, "logtap.go"): []byte(gobuild.LanguageVersion + logtapSource),
		filepath.Join(folder, "setup.go"):  []byte("package logtap\n\nimport \"os\"\n\nfunc init() {" + setup + "}\n"),
	}

	for _, tap := range t.Methods {
		// Several methods may be in one file.
		var err error
		if files[tap.File] == nil {
			files[tap.File], err = read(tap.File)
		}
		if err == nil {
			files[tap.File], err = tap.insert(files[tap.File], path.Join(t.ModulePath, logtapFolder))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", tap.File, err)
		}
	}
	return files, nil
}

// insert returns the text of a file with a call of logtap.Enter at the beginning of the tapped method. It parses the
// text itself, since the file that the build has analyzed may be patched for a replica.
func (t Tap) insert(text []byte, logtapPath string) ([]byte, error) {
	fset := token.NewFileSet()
	syntax, err := parser.ParseFile(fset, "", text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	for _, d := range syntax.Decls {
		d, ok := d.(*ast.FuncDecl)
		if !ok || !t.isDeclaredBy(d) {
			continue
		}

		// Each tap imports logtap under its own name, since a file may have several taps.
		in, alias := &instrumenter{}, "lockstep_"+t.Receivers[0]+"_"+t.Method
		statement := fmt.Sprintf("defer %s.Enter(%q, %s, %s)();", alias, t.Label, in.names(d.Recv)[0],
			in.names(d.Type.Params)[0])
		return native.Insert(fset.File(syntax.Package), text, append(in.insertions,
			native.Insertion{At: d.Body.Lbrace + 1, Text: statement},
			native.Insertion{At: syntax.Name.End(), Text: fmt.Sprintf("; import %s %q", alias, logtapPath)})), nil
	}
	return nil, fmt.Errorf("the file does not declare %s.%s", t.Receivers[0], t.Method)
}

func (t Tap) isDeclaredBy(d *ast.FuncDecl) bool {
	if d.Name.Name != t.Method || d.Recv.NumFields() != 1 || d.Type.Params.NumFields() != 1 || d.Body == nil {
		return false
	}

	// The first name in a receiver's type is that of the type, or of an alias.
	for id := range gosource.Nodes[*ast.Ident](d.Recv.List[0].Type) {
		return slices.Contains(t.Receivers, id.Name)
	}
	return false
}

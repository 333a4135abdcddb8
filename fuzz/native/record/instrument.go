package record

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fuzz/native"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// tapFolder is the folder of package tap, for package native.
const tapFolder = "record/tap"

// instrumenter computes the insertions that make a program log its calls through package tap. For example, a method
// Put(key string) error begins with
//
//	defer lockstep_tap.Enter(s, "put", &key)(&lockstep_2);
//
// where lockstep_2 is a name that its result has gained.
type instrumenter struct {
	*gobuild.Package
	// tapped maps each function to tap to the method name that tap.Enter gets. The name is "" for New and for
	// properties, whose calls are not logged.
	tapped map[*types.Func]string

	// insertions collects the insertions for the current file.
	insertions []native.Insertion
}

func newInstrumenter(p *gobuild.Package) *instrumenter {
	in := &instrumenter{Package: p, tapped: map[*types.Func]string{p.New: ""}}
	if p.FSM == nil {
		in.addMethods(p.State, map[*types.Named]bool{})
	}
	return in
}

// files returns the overlay for the tests.
func (in *instrumenter) files() (map[string][]byte, error) {
	if in.FSM != nil {
		taps, err := tapsOf(in.Package)
		if err != nil {
			return nil, err
		}
		return taps.files(sandboxSetup, in.ReadHostFile)
	}

	files, err := native.Instrument(in.Package, tapFolder, in.edit)
	if err != nil {
		return nil, err
	}
	files[native.SupportFile(in.Package, tapFolder, "start.go")] = []byte("package tap\n\nfunc init() { Start() }\n")
	return files, nil
}

// addMethods marks the program's methods in t for tapping, and the methods with the same name and signature in the
// types that t embeds. So a wrapper that overrides a method of a service learns from the tests of that service.
func (in *instrumenter) addMethods(t types.Type, seen map[*types.Named]bool) {
	named, ok := gotypes.WithoutPointer(t).(*types.Named)
	if !ok || seen[named] {
		return
	}
	seen[named] = true

	for fn := range named.Methods() {
		for name, offered := range in.Methods {
			if fn.Name() != offered.Name() || !types.Identical(fn.Type(), offered.Type()) {
				continue
			}
			if metadata.PropertyName(fn.Name()) != "" {
				name = ""
			}
			in.tapped[fn.Origin()] = name
		}
	}

	if s, ok := named.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Embedded() {
				in.addMethods(f.Type(), seen)
			}
		}
	}
}

// testedPackages returns the packages that have tests, and declare New or a method of the program.
func (in *instrumenter) testedPackages() (list []gobuild.OwnPackage) {
	declaring := map[string]bool{}
	for fn := range in.tapped {
		declaring[fn.Pkg().Path()] = true
	}
	if in.FSM != nil {
		declaring[in.FSM.Apply.Pkg().Path()] = true
	}

	for _, own := range slices.Backward(in.Own) {
		if own.InModule && declaring[own.Types.Path()] && len(gobuild.TestFiles(own.Dir)) > 0 {
			list = append(list, own)
		}
	}
	return list
}

// edit returns the insertions for one file.
func (in *instrumenter) edit(file *ast.File) []native.Insertion {
	in.insertions = nil
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			fn, _ := in.Info.Defs[n.Name].(*types.Func)
			if name, ok := in.tapped[fn]; ok && n.Body != nil {
				in.tap(n, name, fn == in.New)
			}
		case *ast.CallExpr:
			if in.readsClock(n) {
				in.surround(n, "lockstep_tap.Clock(", ")")
			}
		}
	}
	return in.insertions
}

func (in *instrumenter) surround(n ast.Node, before, after string) {
	in.insertions = append(in.insertions, native.Insertion{At: n.Pos(), Text: before},
		native.Insertion{At: n.End(), Text: after})
}

// tap inserts the call of tap.Enter or tap.EnterNew at the beginning of a function.
func (in *instrumenter) tap(d *ast.FuncDecl, name string, isNew bool) {
	receiver := "nil"
	if d.Recv != nil {
		receiver = in.names(d.Recv)[0]
	}

	var args []string
	if name != "" || isNew {
		args = in.names(d.Type.Params)
		if len(args) > 0 && gotypes.IsNamed(in.Info.TypeOf(d.Type.Params.List[0].Type), "context", "Context") {
			args = args[1:]
		}
	}

	// A single result needs parentheses before it can get a name.
	if r := d.Type.Results; r != nil && !r.Opening.IsValid() {
		in.surround(r, "(", ")")
	}
	results := in.names(d.Type.Results)

	enter := fmt.Sprintf("Enter(%s, %q, %s)", receiver, name, pointers(args))
	if last := len(args) - 1; isNew && in.OmitsOptions {
		enter = fmt.Sprintf("EnterNew(&%s, %s)", args[last], pointers(args[:last]))
	} else if isNew {
		enter = fmt.Sprintf("EnterNew(nil, %s)", pointers(args))
	}
	statement := fmt.Sprintf("defer lockstep_tap.%s(%s);", enter, pointers(results))
	in.insertions = append(in.insertions, native.Insertion{At: d.Body.Lbrace + 1, Text: statement})
}

// names returns the names of the receiver, parameters or results in list, which may be nil. It inserts a name for each
// one that is blank or unnamed.
func (in *instrumenter) names(list *ast.FieldList) (names []string) {
	if list == nil {
		return nil
	}
	newName := func() string { return fmt.Sprint("lockstep_", len(in.insertions)) }

	for _, f := range list.List {
		if len(f.Names) == 0 {
			names = append(names, newName())
			in.surround(f, newName()+" ", "")
		}
		for _, id := range f.Names {
			if id.Name != "_" {
				names = append(names, id.Name)
				continue
			}
			names = append(names, newName()+"_")
			in.surround(id, newName(), "")
		}
	}
	return names
}

// pointers returns the addresses of variables as an argument list, such as "&a, &b".
func pointers(names []string) string {
	if len(names) == 0 {
		return ""
	}
	return "&" + strings.Join(names, ", &")
}

// readsClock reports whether a call asks for the time in a way that a test can replace: through a function or an
// interface that a field or a package variable holds. The times in a test's arguments are relative to that clock.
// It misses a clock in a local variable or a parameter, and takes any other such source of a time for a clock.
func (in *instrumenter) readsClock(call *ast.CallExpr) bool {
	if len(call.Args) > 0 || !gotypes.IsNamed(in.Info.TypeOf(call), "time", "Time") {
		return false
	}

	// Find the variable that holds the clock: now in s.now(), or clock in s.clock.Now().
	holder := ast.Unparen(call.Fun)
	if s, ok := holder.(*ast.SelectorExpr); ok && in.Info.Selections[s] != nil {
		method, isMethod := in.Info.Selections[s].Obj().(*types.Func)
		if isMethod && gotypes.IsAbstract(method) {
			holder = ast.Unparen(s.X)
		}
	}
	if s, ok := holder.(*ast.SelectorExpr); ok {
		holder = s.Sel
	}

	id, _ := holder.(*ast.Ident)
	v, ok := in.Info.Uses[id].(*types.Var)
	return ok && (v.IsField() || gotypes.IsPackageVariable(v))
}

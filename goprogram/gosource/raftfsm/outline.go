package raftfsm

import (
	"fmt"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// outline writes a test file with a suggested lockstepFSM, for the message that refuses a machine. The user reads it
// before it runs, so its guesses decide no verdict. A value that it cannot guess is a gap: a comment with the type,
// which does not compile. It never chooses among the implementations of an interface, since one may be a mock.
type outline struct {
	*Machine
	// imports has the name of each imported package, by its path.
	imports map[string]string
	// names has the identifiers that the file declares.
	names []string
	// body has the statements of the function so far.
	body []string
	// called has the constructors that the body calls.
	called []*types.Func
	// depth is the nesting of the value that is being written, for maxDepth.
	depth int
	// hasGaps is set if the user must fill in a value.
	hasGaps bool
}

// NativeAdvice returns the end of a message for a machine that cannot be a module: an outline of its lockstepFSM.
func (m *Machine) NativeAdvice() string {
	o := &outline{Machine: m, imports: map[string]string{"testing": "testing"}, names: []string{"t", "err", "testing"}}
	result := o.qualifier(m.logType.Obj().Pkg()) + ".FSM"
	o.writeMachine()

	how := "Add this to a _test.go file"
	if m.source.userFunction() != nil {
		how += ", in place of your " + Function + "()"
	}
	if o.hasGaps {
		how += ", and fill in the gaps"
	}
	return nativeAdvice(how, fmt.Sprintf("package %s\n\nimport (\n%s)\n\nfunc %s(t testing.TB) %s {\n%s\n}",
		m.source.Root.Types.Name(), o.importLines(), Function, result, indent(strings.Join(o.body, "\n"))))
}

// NativeAdviceFor is like NativeAdvice, if only the name of the machine's type is known.
func NativeAdviceFor(name string) string {
	return nativeAdvice("Add this to a _test.go file, and fill in the gap",
		NativeSignature+" {\n    return /* a "+name+" whose files are in t.TempDir() */\n}")
}

func nativeAdvice(how, code string) string {
	return fmt.Sprintf("cluster fuzz can judge it natively (see %s). %s:\n\n%s", manual, how, indent(code))
}

// indent indents the lines of text by four spaces, and leaves the empty lines within it empty.
func indent(text string) string {
	return strings.ReplaceAll("    "+strings.ReplaceAll(text, "\n", "\n    "), "\n    \n", "\n\n")
}

// importLines returns the imports in two groups, as goimports writes them.
func (o *outline) importLines() string {
	var standard, others string
	for _, importPath := range slices.Sorted(maps.Keys(o.imports)) {
		line := fmt.Sprintf("    %q\n", importPath)
		if name := o.imports[importPath]; name != path.Base(importPath) {
			line = fmt.Sprintf("    %s %q\n", name, importPath)
		}
		if host, _, _ := strings.Cut(importPath, "/"); strings.Contains(host, ".") {
			others += line
		} else {
			standard += line
		}
	}
	return standard + "\n" + others
}

// qualifier is the types.Qualifier of the file.
func (o *outline) qualifier(p *types.Package) string {
	if p != o.source.Root.Types && o.imports[p.Path()] == "" {
		o.imports[p.Path()] = o.newName(p.Name())
	}
	return o.imports[p.Path()]
}

// newName returns wanted, with a number if the file or the package has that name.
func (o *outline) newName(wanted string) string {
	name := wanted
	isTaken := func() bool {
		return slices.Contains(o.names, name) || o.source.Root.Types.Scope().Lookup(name) != nil || token.IsKeyword(name)
	}
	for i := 2; isTaken(); i++ {
		name = fmt.Sprint(wanted, i)
	}
	o.names = append(o.names, name)
	return name
}

func (o *outline) nameOf(object types.Object) string {
	return strings.TrimPrefix(o.qualifier(object.Pkg())+"."+object.Name(), ".")
}

func (o *outline) typeName(t types.Type) string { return types.TypeString(t, o.qualifier) }

// canName reports whether a test in the root package can refer to an object.
func (o *outline) canName(object types.Object) bool {
	return object.Pkg() == o.source.Root.Types || object.Exported() && o.source.CanImport(object.Pkg().Path())
}

// gap returns the placeholder for a value of type t that the user must supply.
func (o *outline) gap(t types.Type) string {
	o.hasGaps = true
	return "/* " + o.source.TypeName(t) + " */"
}

func (o *outline) add(format string, args ...any) {
	o.body = append(o.body, fmt.Sprintf(format, args...))
}

// writeMachine writes the body of the function: a call of a usable constructor, or else a literal or a gap.
func (o *outline) writeMachine() {
	all := o.constructors()
	if pkg := o.Type.Obj().Pkg(); len(all) == 0 && pkg != o.source.Root.Types {
		all = o.source.constructorsOf(o.Type, pkg)
	}

	fn := o.firstUsable(all)
	switch {
	case fn == nil && (o.Type.TypeParams() != nil || !gotypes.IsStruct(o.Type)):
		o.add("return %s", o.gap(types.NewPointer(o.Type)))
		return
	case fn == nil:
		if len(all) > 0 {
			o.add("// Set it up as %s does, but start no Raft and open no socket.", all[0].Name())
		}
		o.add("return &%s", o.literal(o.Type))
		return
	}

	// The constructor's result may need further fields, a type assertion, an address or a conversion to be a raft.FSM.
	value, concrete := o.call(fn, "machine"), o.source.concreteResult(fn)
	switch declared := resultOf(fn); {
	case !types.IsInterface(declared):
		o.setMissingFields(value, gotypes.WithoutPointer(concrete).(*types.Named), fn)
	case gotypes.Method(declared, "Restore") == nil || o.createsBase(fn):
		value += ".(" + o.typeName(concrete) + ")"
	}

	if !gotypes.IsPointer(concrete) && !types.IsInterface(resultOf(fn)) {
		value = "&" + value
	}
	if o.createsBase(fn) {
		value = "(*" + o.typeName(o.Type) + ")(" + value + ")"
	}
	o.add("return %s", value)
}

// firstUsable returns the first of constructors that a test can call, or nil. It skips one that starts a server, since
// a live Raft would apply entries of its own.
func (o *outline) firstUsable(constructors []*types.Func) *types.Func {
	for _, fn := range constructors {
		results, _ := gotypes.Results(fn)
		_, server := o.source.firstCall(o.source.Reach(fn), isServerStart)
		if len(results) == 1 && fn.Signature().TypeParams() == nil && o.canName(fn) && server == nil {
			return fn
		}
	}
	return nil
}

// call writes the statements that create a variable with fn, and that close it at the end of the test. It returns the
// variable's name, which is based on wanted.
func (o *outline) call(fn *types.Func, wanted string) string {
	o.called = append(o.called, fn)
	var args []string
	for _, param := range requiredParams(fn) {
		args = append(args, o.value(param))
	}
	call := o.nameOf(fn) + "(" + strings.Join(args, ", ") + ")"

	name := o.newName(wanted)
	if _, fails := gotypes.Results(fn); fails {
		o.add("%s, err := %s\nif err != nil {\n    t.Fatal(err)\n}", name, call)
	} else {
		o.add("%s := %s", name, call)
	}
	if closer := gotypes.Method(resultOf(fn), "Close"); closer != nil && len(requiredParams(closer)) == 0 {
		o.add("t.Cleanup(func() { %s.Close() })", name)
	}
	return name
}

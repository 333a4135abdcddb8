package raftfsm

import (
	"fmt"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// The adapter is a generated Go file in the user's package. It makes a raft.FSM look like an ordinary program, with a
// constructor and a method that takes bytes, so that the usual build can compile it to a module.

// The names that Adapter declares.
const (
	// AdapterNew names the function that creates the machine. It has a pointer parameter for each of the constructor's
	// parameters that has a guessedValue, and nil selects the default.
	AdapterNew = "LockstepNew"
	// AdapterType names a struct with two fields: State points to the machine, and the function Next returns the index,
	// the term and the time of an entry. Its method Apply takes the entry's data. ApplyAlone is the same without
	// ApplyBatch, and Base converts the state to Machine.Base.
	AdapterType = "LockstepAdapter"
)

// adapter writes the file of one machine.
type adapter struct {
	*Machine
	// Builder has the declarations so far. The imports are added last, when all are known.
	strings.Builder
	// imports has the paths of the imported packages. Package i is imported as lockstep<i>.
	imports []string
	// args is the argument of Adapter.
	args []string
}

// Adapter returns a file for the machine's package, from its package clause on. If a test's lockstepFSM creates the
// machine, the file lacks AdapterNew: it then only shows the analyses how data becomes an entry.
//
// args replace the defaults of the parameters of AdapterNew. Each is a constant, a list of constants in braces, or "".
func (m *Machine) Adapter(args ...string) string {
	a := &adapter{Machine: m, args: args}
	if m.Constructor == nil || !takesTest(m.Constructor) {
		a.writeNew()
	}
	a.writeType()

	header := "package " + m.source.Root.Types.Name() + "\n\n"
	for i, path := range a.imports {
		header += fmt.Sprintf("import lockstep%d %q\n", i, path)
	}
	return header + a.String()
}

// Creation returns the Go expression that creates the machine, such as NewStore("node1"), for metadata.FSM.Creation.
func (m *Machine) Creation() string {
	if m.Constructor == nil {
		return "new(" + m.Name() + ")"
	}

	var args []string
	for _, param := range requiredParams(m.Constructor) {
		args = append(args, m.argumentFor(param.Type(), m.source.Qualifier))
	}
	call := m.Constructor.Name() + "(" + strings.Join(args, ", ") + ")"
	if m.createsBase(m.Constructor) {
		return "(*" + m.Name() + ")(" + call + ")"
	}
	return call
}

// importName is the types.Qualifier of the file. Its names cannot collide with the user's.
func (a *adapter) importName(p *types.Package) string {
	if p == a.source.Root.Types {
		return ""
	}
	a.imports = ordered.Add(a.imports, p.Path())
	return fmt.Sprint("lockstep", slices.Index(a.imports, p.Path()))
}

func (a *adapter) typeName(t types.Type) string { return types.TypeString(t, a.importName) }

// writeNew writes the function AdapterNew.
func (a *adapter) writeNew() {
	state := a.typeName(a.Type)
	if a.Constructor == nil {
		fmt.Fprintf(a, "\nfunc %s() *%s {\n\tvar lockstepZero %[2]s\n\treturn &lockstepZero\n}\n", AdapterNew, state)
		return
	}

	var params, args []string
	var defaults strings.Builder
	for i, param := range requiredParams(a.Constructor) {
		// A logger or a configuration is fixed. Only a number, a string or the like becomes a parameter.
		value := a.argumentFor(param.Type(), a.importName)
		if guessedValue(param.Type(), a.source.Qualifier) == "" {
			args = append(args, value)
			continue
		}

		if n := len(params); n < len(a.args) && a.args[n] != "" {
			value = a.args[n]
		}

		// The module's interface shows the parameter's name, so it is kept unless it would shadow another declaration.
		name, t := param.Name(), a.typeName(param.Type())
		if _, hidden := a.source.Root.Types.Scope().LookupParent(name, 0); hidden != nil || name == "" || name == "_" {
			name = fmt.Sprintf("%s_%d", name, i)
		}
		params = append(params, name+" *"+t)
		args = append(args, "*"+name)
		fmt.Fprintf(&defaults, "\tif %s == nil {\n\t\t%[1]s = &[]%s{%s}[0]\n\t}\n", name, t, value)
	}

	fmt.Fprintf(a, "\nfunc %s(%s) (*%s, error) {\n%s", AdapterNew, strings.Join(params, ", "), state, &defaults)
	a.writeCall(a.Constructor.Name() + "(" + strings.Join(args, ", ") + ")")
}

// writeCall ends AdapterNew with the call of the constructor.
func (a *adapter) writeCall(call string) {
	if _, fails := gotypes.Results(a.Constructor); fails {
		fmt.Fprintf(a, "\tlockstepResult, lockstepErr := %s\n", call)
		a.WriteString("\tif lockstepErr != nil {\n\t\treturn nil, lockstepErr\n\t}\n")
	} else {
		fmt.Fprintf(a, "\tlockstepResult := %s\n", call)
	}

	// The constructor may return an interface, a value or the machine's Base. AdapterNew returns a pointer to Type.
	value, concrete := "lockstepResult", a.source.concreteResult(a.Constructor)
	if types.IsInterface(resultOf(a.Constructor)) {
		fmt.Fprintf(a, "\tlockstepValue := lockstepResult.(%s)\n", a.typeName(concrete))
		value = "lockstepValue"
	}
	if !gotypes.IsPointer(concrete) {
		value = "&" + value
	}
	fmt.Fprintf(a, "\treturn (*%s)(%s), nil\n}\n", a.typeName(a.Type), value)
}

// writeType writes AdapterType and its methods.
func (a *adapter) writeType() {
	fmt.Fprintf(a, "\ntype %s struct {\n\tState *%s\n\tNext func() (index, term uint64, time int64)\n}\n", AdapterType,
		a.typeName(a.Type))
	if a.Base != nil {
		fmt.Fprintf(a, "\nfunc (lockstep %s) Base() *%s { return (*%[2]s)(lockstep.State) }\n", AdapterType,
			a.typeName(a.Base))
	}

	// Raft never calls the Apply of a machine that has ApplyBatch.
	entry := a.entry()
	alone := "Apply(" + entry + ")"
	call := alone
	if a.ApplyBatch != nil {
		call = fmt.Sprintf("ApplyBatch([]*%s{%s})[0]", a.typeName(a.logType), entry)
	}
	fmt.Fprintf(a, applyTemplate, AdapterType, "Apply", call)
	fmt.Fprintf(a, applyTemplate, AdapterType, "ApplyAlone", alone)
}

const applyTemplate = `
func (m %s) %s(data []byte) interface{} {
	index, term, time := m.Next()
	_, _, _ = index, term, time
	return m.State.%s
}
`

// entry returns the expression of a *raft.Log. Its zero Type is LogCommand. Old versions of raft lack AppendedAt.
func (a *adapter) entry() string {
	fields := "Data: data"
	for _, name := range []string{"Index", "Term"} {
		if f := fieldOf(a.logType, name); f != nil && gotypes.IsBasicWith(f.Type(), types.IsInteger) {
			fields += fmt.Sprintf(", %s: %s(%s)", name, a.typeName(f.Type()), strings.ToLower(name))
		}
	}
	if f := fieldOf(a.logType, "AppendedAt"); f != nil && gotypes.IsNamed(f.Type(), "time", "Time") {
		fields += ", AppendedAt: " + a.importName(types.NewPackage("time", "time")) + ".Unix(0, time).UTC()"
	}
	return "&" + a.typeName(a.logType) + "{" + fields + "}"
}

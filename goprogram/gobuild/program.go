package gobuild

import (
	"cmp"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/guest/codec"
	"github.com/lockstep-raft/lockstep/goprogram/internal/upgrade"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// program is the part of a package that a cluster runs: the constructor of the state, and the methods that messages
// call. findProgram creates it, and the later steps of source.analyze add their results.
type program struct {
	directives
	// constructor is New, or the adapter's constructor for a raft.FSM.
	constructor *types.Func
	// state is the type of the state, a pointer to a defined type.
	state types.Type
	// methods has the updates, queries and properties, sorted by name. describe removes those that no message can call.
	methods []method
	// hasJSONValues is set if the interface has a JSON value (jsonvalue.go).
	hasJSONValues bool
	// upgrades has the results of package upgrade. analyze sets it last.
	upgrades *upgrade.Findings
	// leftOut has the Go names of the methods that no message can call.
	leftOut []string
	// periods has the period of each method under //lockstep:every.
	periods metadata.Periods
	// commands has the commands that each method decodes from its arguments.
	commands command.Methods
	// names maps the names in the Candid interface to Go names.
	names metadata.Names
	// pair has the state's own Snapshot and Restore. It is zero for a raft.FSM.
	pair snapshotPair
	// omitsOptions is set if New is called without its final variadic parameter, which Candid cannot carry.
	omitsOptions bool
}

// method is an update, a query or a property of a program.
type method struct {
	fn *types.Func
	// name is the name in the module, such as "add_item" for AddItem.
	name string
	kind kind
	// receiver is the Go expression on which the main package calls the method, or "" for the state.
	receiver string
	// isInferredGetter is set for a getter of a raft.FSM that is a query without a //lockstep:query.
	isInferredGetter bool
}

// value returns the method value, as an expression of the variable state.
func (m method) value() string { return cmp.Or(m.receiver, "state") + "." + m.fn.Name() }

// kind is how a method is called. Its value is the function of package guest that handles the call.
type kind string

const (
	update   kind = "Update"
	query    kind = "Query"
	property kind = "Property"
)

// findProgram returns the package's program, or nil after a refusal that makes further checks pointless.
func (s *source) findProgram() *program {
	finder := newProgramFinder(s)
	if s.fsm == nil {
		return finder.findOrdinaryProgram()
	}

	p := finder.findFSMProgram()
	s.omitUnreachedPatches(p)
	finder.reader.warnOfAcceptsInTests()
	return p
}

// programFinder finds the constructor, updates, queries and properties of a program, and refuses malformed ones.
type programFinder struct {
	*gosource.Code
	*diagnostics
	reader *directiveReader
	// fsm is the raft.FSM that is the program, or nil.
	fsm *raftfsm.Machine
}

func newProgramFinder(s *source) *programFinder {
	return &programFinder{Code: s.Code, diagnostics: &s.diagnostics, reader: newDirectiveReader(s), fsm: s.fsm}
}

// findOrdinaryProgram is findProgram for a package whose state is the result of its New.
func (f *programFinder) findOrdinaryProgram() *program {
	clause := f.Root.Files[0].Name.Pos()
	if f.Root.Name == "main" {
		f.refuse(clause, "package main cannot be imported: put the state and its methods in a package with another "+
			"name. If it is a module that imports ic0 itself, build it and pass the .wasm file")
		return nil
	}

	p := &program{directives: f.reader.readDirectives()}
	if p.constructor, _ = f.Root.Types.Scope().Lookup("New").(*types.Func); p.constructor == nil {
		f.refuse(clause,
			"package %s needs func New() *T, which returns the state; T's exported methods are the calls. "+
				"Or give the directory of a package with a raft.FSM", f.Root.Name)
		return nil
	}
	results, _ := gotypes.Results(p.constructor)
	if len(results) != 1 || !gotypes.IsPointerToNamed(results[0]) || p.constructor.Signature().TypeParams() != nil {
		f.refuse(p.constructor.Pos(), "New must return *T or (*T, error), where T is the type of the state, and have "+
			"no type parameters")
		return nil
	}

	p.state = results[0]
	p.pair = findPair(p.state)
	f.findMethods(p)
	f.finishProgram(p)
	return p
}

// finishProgram does the last steps for both kinds of program, once p has its state and its methods.
func (f *programFinder) finishProgram(p *program) {
	slices.SortFunc(p.methods, func(a, b method) int { return cmp.Compare(a.name, b.name) })
	f.checkStrayProperties(p)
	p.forUpgrades.Resolve(p.state)
}

// stateType returns the type that the result of New points to.
func (p *program) stateType() *types.TypeName {
	return gotypes.WithoutPointer(p.state).(*types.Named).Obj()
}

// excludedMethods returns the names of the methods for which isUnfit holds, so that generated calls can leave them out.
// It returns nil if that would leave no update besides the state's own Snapshot and Restore: generated calls would then
// have nothing to call.
func (p *program) excludedMethods(isUnfit func(method) bool) (names []string) {
	hasOtherUpdate := false
	for _, m := range p.methods {
		if isUnfit(m) {
			names = append(names, m.name)
		} else if m.kind == update && !p.pair.contains(m) {
			hasOtherUpdate = true
		}
	}
	if !hasOtherUpdate {
		return nil
	}
	return names
}

// marshalerName matches the methods by which encoding packages convert a value. They are not calls. It goes by the
// name alone, so such a method is left out even if the user has meant it for clients.
var marshalerName = regexp.MustCompile(`^((Marshal|Unmarshal)(Binary|Text|JSON)|Append(Binary|Text)|Gob(En|De)code)$`)

func (f *programFinder) findMethods(p *program) {
	for _, m := range f.exportedMethods(p, p.state) {
		f.addMethod(p, m)
	}
	if len(p.methods) == 0 {
		f.refuse(p.constructor.Pos(), "%s has no exported method, so clients could call nothing", f.TypeName(p.state))
	}
}

// exportedMethods returns the exported methods of t that may be calls, each with its kind. It omits ignored methods,
// marshalers, and a Snapshot or Restore on streams. It also omits methods that are promoted from a library's type or a
// protobuf message: an embedded sync.Mutex must not offer Lock to clients.
func (f *programFinder) exportedMethods(p *program, t types.Type) (methods []method) {
	for selection := range types.NewMethodSet(t).Methods() {
		fn := selection.Obj().(*types.Func)
		receiver := gotypes.WithoutPointer(fn.Signature().Recv().Type())
		fromLibrary := len(selection.Index()) > 1 && (!f.Owns(fn.Pkg()) || gotypes.IsMessage(receiver))
		if fromLibrary || p.ignored[fn.Origin()] || marshalerName.MatchString(fn.Name()) || p.pair.usesStream(fn) {
			continue
		}
		if !fn.Exported() {
			if p.queries[fn.Origin()] {
				f.refuse(fn.Pos(), "the query %s must be exported", fn.Name())
			}
			continue
		}

		m := method{fn: fn, name: codec.SnakeCase(fn.Name()), kind: update}
		if name := metadata.PropertyName(fn.Name()); name != "" {
			m.name = name
			m.kind = property
			f.checkProperty(fn)
		} else if p.queries[fn.Origin()] {
			m.kind = query
		}
		methods = append(methods, m)
	}
	return methods
}

// addMethod adds m to the program, unless its name is taken. Two different methods with one name are refused, unless m
// is only an inferred getter.
func (f *programFinder) addMethod(p *program, m method) {
	switch i := slices.IndexFunc(p.methods, func(other method) bool { return other.name == m.name }); {
	case i < 0:
		p.methods = append(p.methods, m)
	case !m.isInferredGetter && p.methods[i].fn != m.fn:
		f.refuse(m.fn.Pos(), "%s and %s would both be called %s: rename one",
			p.methods[i].fn.Name(), m.fn.Name(), m.name)
	}
}

// checkProperty refuses a property unless it takes no arguments, and returns only a bool or only an error.
func (f *programFinder) checkProperty(fn *types.Func) {
	results, fails := gotypes.Results(fn)
	isBool := !fails && len(results) == 1 && types.Identical(results[0], types.Typ[types.Bool])
	if len(gotypes.Params(fn)) > 0 || (!isBool && (!fails || len(results) > 0)) {
		f.refuse(fn.Pos(), "the property %s must take no arguments, and return an error or a bool", fn.Name())
	}
}

// checkStrayProperties warns of exported functions that are named like properties, but would never be checked.
func (f *programFinder) checkStrayProperties(p *program) {
	for _, fn := range gotypes.Objects[*types.Func](f.Root.Types) {
		if metadata.PropertyName(fn.Name()) != "" {
			f.warn(fn.Pos(), "%s is not checked: a property is a method of %s", fn.Name(), f.TypeName(p.state))
		}
	}
}

// returnsAny reports whether fn returns an empty interface, as the Apply of a raft.FSM does, and at most an error too.
func returnsAny(fn *types.Func) bool {
	results, _ := gotypes.Results(fn)
	return len(results) == 1 && types.Identical(results[0].Underlying(), types.NewInterfaceType(nil, nil))
}

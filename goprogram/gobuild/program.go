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

// program is what the package offers to a cluster.
type program struct {
	directives
	constructor   *types.Func // New
	state         types.Type  // its first result
	methods       []method
	hasJSONValues bool              // in its interface
	upgrades      *upgrade.Findings // set by analyze
	leftOut       []string          // the Go names of the methods that no message can call
	periods       metadata.Periods  // set by analyze
	commands      command.Methods
	names         metadata.Names
	pair          snapshotPair
	options       bool // New's last parameter is variadic, and no message can carry it
}

type method struct {
	fn   *types.Func
	name string // in the module
	kind kind
	// receiver is the expression in the main package whose method it is, or "" for the state.
	receiver string
	// isGuessed is set for the getter of a raft.FSM, which the user has not asked for.
	isGuessed bool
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
		f.refuse(clause, "package %s needs func New() *T, which returns the state; T's exported methods are the calls. "+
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

// finishProgram completes a program that has its methods.
func (f *programFinder) finishProgram(p *program) {
	slices.SortFunc(p.methods, func(a, b method) int { return cmp.Compare(a.name, b.name) })
	f.checkStrayProperties(p)
	p.forUpgrades.Resolve(p.state)
}

// stateType returns the type that the result of New points to.
func (p *program) stateType() *types.TypeName {
	return gotypes.WithoutPointer(p.state).(*types.Named).Obj()
}

// withheld returns the names of the methods that generated calls are to leave out, which are the unfit ones. If no
// update remains but the pair's, it returns none: generated calls would otherwise have nothing to call.
func (p *program) withheld(isUnfit func(method) bool) (names []string) {
	others := false
	for _, m := range p.methods {
		if isUnfit(m) {
			names = append(names, m.name)
		} else if m.kind == update && !p.pair.has(m) {
			others = true
		}
	}
	if !others {
		return nil
	}
	return names
}

// marshaler matches the methods by which encoding packages convert a value. They are not calls. It goes by the
// name alone, so such a method is left out even if the user has meant it for clients.
var marshaler = regexp.MustCompile(`^((Marshal|Unmarshal)(Binary|Text|JSON)|Append(Binary|Text)|Gob(En|De)code)$`)

func (f *programFinder) findMethods(p *program) {
	for _, m := range f.exportedMethods(p, p.state) {
		f.addMethod(p, m)
	}
	if len(p.methods) == 0 {
		f.refuse(p.constructor.Pos(), "%s has no exported method, so clients could call nothing", f.TypeName(p.state))
	}
}

// exportedMethods returns those of t. It omits those that are promoted from a library's type: an embedded sync.Mutex
// must not offer Lock to clients.
func (f *programFinder) exportedMethods(p *program, t types.Type) (methods []method) {
	for selection := range types.NewMethodSet(t).Methods() {
		fn := selection.Obj().(*types.Func)
		receiver := gotypes.WithoutPointer(fn.Signature().Recv().Type())
		fromLibrary := len(selection.Index()) > 1 && (!f.Owns(fn.Pkg()) || gotypes.IsMessage(receiver))
		if fromLibrary || p.ignored[fn.Origin()] || marshaler.MatchString(fn.Name()) || p.pair.streams(fn) {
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
			m.name, m.kind = name, property
			f.checkProperty(fn)
		} else if p.queries[fn.Origin()] {
			m.kind = query
		}
		methods = append(methods, m)
	}
	return methods
}

// addMethod adds m to the program, unless its name is taken.
func (f *programFinder) addMethod(p *program, m method) {
	switch i := slices.IndexFunc(p.methods, func(other method) bool { return other.name == m.name }); {
	case i < 0:
		p.methods = append(p.methods, m)
	case !m.isGuessed && p.methods[i].fn != m.fn:
		f.refuse(m.fn.Pos(), "%s and %s would both be called %s: rename one", p.methods[i].fn.Name(), m.fn.Name(), m.name)
	}
}

func (f *programFinder) checkProperty(fn *types.Func) {
	results, fails := gotypes.Results(fn)
	isBool := !fails && len(results) == 1 && types.Identical(results[0], types.Typ[types.Bool])
	if len(gotypes.Params(fn)) > 0 || !isBool && (!fails || len(results) > 0) {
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

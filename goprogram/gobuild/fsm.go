package gobuild

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// A raft.FSM has no methods that a client could call. So the build adds an adapter to its package: a file with a
// constructor, and with a method Apply that makes a log entry of its argument. The program consists of that update, an
// update that skips log indexes, and the machine's properties and getters.

func adapterPath(code *gosource.Code) string {
	return filepath.Join(code.Root.Dir, metadata.AdapterFile)
}

// addAdapter adds the adapter of s.fsm to the root package, so that the analysis can follow a command through it. args
// replace the default arguments of the machine's constructor.
func (s *source) addAdapter(args ...string) error {
	s.adapter = []byte(LanguageVersion + s.fsm.Adapter(args...))
	file, err := parser.ParseFile(s.Fset, adapterPath(s.Code), s.adapter, parser.SkipObjectResolution)
	if err == nil {
		err = s.AddToRoot(file)
	}
	if err != nil {
		return fmt.Errorf("the raft.FSM %s cannot be created as %s (%w): declare func %s() *%[1]s", s.fsm.Name(),
			s.fsm.Creation(), err, raftfsm.Function)
	}
	return nil
}

func adapterMethod(code *gosource.Code, name string) *types.Func {
	return gotypes.Method(code.Root.Types.Scope().Lookup(raftfsm.AdapterType).Type(), name)
}

// newFSMProgram returns the program of a machine, with only the method that applies an entry.
func (f *programFinder) newFSMProgram(constructor *types.Func) *program {
	p := &program{directives: f.reader.readDirectives(), state: types.NewPointer(f.fsm.Type), constructor: constructor}

	// The user cannot annotate the adapter, so its Apply inherits the //lockstep:command directives of the machine.
	apply := adapterMethod(f.Code, "Apply")
	for _, fn := range []*types.Func{f.fsm.Apply, f.fsm.ApplyBatch, f.fsm.Constructor} {
		if fn != nil {
			p.commandDirectives[apply] = append(p.commandDirectives[apply], p.commandDirectives[fn.Origin()]...)
		}
	}
	p.methods = []method{{fn: apply, name: metadata.ApplyExport, kind: update, receiver: "adapter(state)"}}
	return p
}

// findFSMProgram returns the program of f.fsm, whose adapter must have been added.
func (f *programFinder) findFSMProgram() *program {
	p := f.newFSMProgram(f.Root.Types.Scope().Lookup(raftfsm.AdapterNew).(*types.Func))
	p.methods = append(p.methods,
		method{fn: skipToIndex, name: metadata.SkipExport, kind: update, receiver: "guest.RaftLog"})

	f.addFSMMethods(p, f.fsm.Type, "")
	if base := f.fsm.Base; base != nil {
		f.addFSMMethods(p, base, baseReceiver)

		// With `type fsm Store`, a field that is local in one of the two types is local in the other.
		other := map[string]string{base.Obj().Name(): f.fsm.Name(), f.fsm.Name(): base.Obj().Name()}
		for i, field := range p.local {
			if field.Package == f.Root.ImportPath {
				p.local[i].SameAs = other[field.Type]
			}
		}
	}

	f.finishProgram(p)
	return p
}

// skipToIndex describes the method SkipToIndex of guest.RaftLog. Package guest is not part of the loaded source, so the
// signature is built by hand.
var skipToIndex = types.NewFunc(token.NoPos, nil, "SkipToIndex", types.NewSignatureType(nil, nil, nil,
	types.NewTuple(types.NewParam(token.NoPos, nil, "index", types.Typ[types.Uint64])),
	types.NewTuple(types.NewParam(token.NoPos, nil, "", types.Universe.Lookup("error").Type())), false))

// addFSMMethods adds the properties, queries and getters of t. receiver is their method.receiver. The other methods of
// t are left out, since only log entries may change a machine.
func (f *programFinder) addFSMMethods(p *program, t *types.Named, receiver string) {
	for _, m := range f.exportedMethods(p, types.NewPointer(t)) {
		m.receiver = receiver
		if p.infersGetter(f.fsm, m) {
			m.kind = query
			m.isInferredGetter = true
		}
		if m.kind != update {
			f.addMethod(p, m)
		}
	}
}

// isUnmarked reports whether m is no property, and is named by neither //lockstep:query nor //lockstep:local.
func (p *program) isUnmarked(m method) bool {
	return m.kind == update && !slices.Contains(p.localGetters, m.fn.Origin())
}

// infersGetter reports whether m has no directive, and its source shows that it is a getter of the machine.
func (p *program) infersGetter(machine *raftfsm.Machine, m method) bool {
	return p.isUnmarked(m) && machine.IsGetter(m.fn, p.isLocal)
}

// Getters returns the names of the methods that would be the machine's queries in a module.
//
// The changes of a native call are not undone, as those of a query are. So if the effects of the code are unknown, only
// the methods under //lockstep:query count.
func (in *Inspection) Getters() (names []string) {
	if in.Result == nil {
		return nil
	}
	finder := newProgramFinder(in.source)
	p := &program{directives: finder.reader.readDirectives()}

	// A method of the machine hides one of its Base with the same name.
	seen := map[string]bool{}
	for _, t := range in.Result.Types() {
		for _, m := range finder.exportedMethods(p, types.NewPointer(t)) {
			isGetter := m.kind == query || (p.infersGetter(in.Result, m) && in.Source.Failure == nil)
			if name := m.fn.Name(); isGetter && !seen[name] {
				names = append(names, name)
			}
			seen[m.fn.Name()] = true
		}
	}
	return names
}

// Risks returns a clause for each risk of a test's machine that tests cannot show, such as a method that writes
// replicated fields outside the log: see raftfsm.Risks. A module has its clauses in metadata.FSM.Untested.
func (in *Inspection) Risks() []string {
	if !in.Source.IsTest(in.Function.Pos()) {
		return nil
	}
	finder := newProgramFinder(in.source)
	return finder.risks(&program{directives: finder.reader.readDirectives()}, in.Appliers...)
}

// risks returns the clauses of raftfsm.Risks, without the methods and fields that directives excuse.
func (f *programFinder) risks(p *program, machines ...*raftfsm.Machine) []string {
	var risks raftfsm.Risks
	for _, machine := range machines {
		var methods []*types.Func
		for _, t := range machine.Types() {
			for _, m := range f.exportedMethods(p, types.NewPointer(t)) {
				if m.kind != property && !slices.Contains(p.localGetters, m.fn.Origin()) {
					methods = append(methods, m.fn)
				}
			}
		}
		risks.Add(machine, methods, p.isLocal)
	}
	return risks.Clauses()
}

// isLocal reports whether a field, a package variable or a function may give each replica another value.
func (p *program) isLocal(o types.Object) bool {
	switch o := o.(type) {
	case *types.Func:
		return isUnsupportedFunc(o)
	case *types.Var:
		isMarked := func(f metadata.Field) bool { return o.IsField() && isField(o, f) }
		// A local type covers its own fields, and each field that holds a value of the type.
		isOfType := func(n *types.TypeName) bool {
			return slices.Contains(gotypes.Fields(n.Type()), o) ||
				(o.IsField() && types.Identical(gotypes.WithoutPointer(o.Type()), n.Type()))
		}
		return p.ignored[o] || slices.ContainsFunc(p.local, isMarked) || slices.ContainsFunc(p.localTypes, isOfType)
	}
	return false
}

// isField reports whether f identifies v. For a struct that is not at the top level, it compares only the names.
func isField(v *types.Var, f metadata.Field) bool {
	if f.Name != v.Name() || f.Package != v.Pkg().Path() {
		return false
	}
	owner := v.Pkg().Scope().Lookup(f.Type)
	if owner == nil {
		return true
	}
	declared, _, _ := types.LookupFieldOrMethod(owner.Type(), true, v.Pkg(), f.Name)
	return declared == v.Origin()
}

// readOnlyMethods returns the queries and the properties among all.
func readOnlyMethods(all []method) (methods []*types.Func) {
	for _, m := range all {
		if m.kind != update {
			methods = append(methods, m.fn)
		}
	}
	return methods
}

// reachOfFSM returns the declarations that the machine may run, in the order of the source.
func (s *source) reachOfFSM(p *program) []ast.Node {
	code := s.fsmSource().Reach(append(s.fsm.Code(), readOnlyMethods(p.methods)...)...)
	slices.SortFunc(code, func(a, b ast.Node) int { return cmp.Compare(a.Pos(), b.Pos()) })
	return code
}

// omitUnreachedPatches removes the warnings about patched packages, unless the machine calls into such a library. A
// test that reaches patched code is undecided even without the warning.
func (s *source) omitUnreachedPatches(p *program) {
	called := map[string]bool{}
	for _, o := range s.Uses(s.reachOfFSM(p)...) {
		if fn, ok := o.(*types.Func); ok && fn.Pkg() != nil && !s.Owns(fn.Pkg()) {
			called[fn.Pkg().Path()] = true
		}
	}

	// The text of patchWarning begins with the package's import path.
	s.warnings = slices.DeleteFunc(s.warnings, func(warning string) bool {
		path, _, _ := strings.Cut(warning, " ")
		return slices.Contains(s.settings.patches.warnings, warning) && !called[path]
	})
}

// largeModule is a replica's default limit on the size of a module, in bytes.
const largeModule = 64 << 20

func (s *source) warnOfLargeFSM(size int) {
	if size > largeModule {
		s.warn(s.fsm.Type.Obj().Pos(),
			"the module of %s has %d MiB, since it links all that its package imports: give "+
				"the files of the server around it //go:build !wasip1", s.fsm.Name(), size>>20)
	}
}

// addFSMFiles adds the adapter, and the file of the main package that supplies the adapter with the index, term and
// time of each entry.
func (g *generator) addFSMFiles(guestPath string) {
	g.files[adapterPath(g.Code)] = g.adapter
	g.files[filepath.Join(g.Root.Dir, mainDir, "fsm.go")] = fmt.Appendf(nil, fsmTemplate, LanguageVersion,
		g.Root.ImportPath, guestPath, g.fsm.Creation(), metadata.FirstIndex, raftfsm.AdapterType)
}

const fsmTemplate = `%spackage main

import (
	user %q
	%q
)

func init() {
	guest.ConstructorName = %q
	guest.RaftLog.Begin(%d)
}

var nextEntry = guest.RaftLog.Next

func adapter(state any) user.%[6]s {
	return user.%[6]s{State: typed(construct, state), Next: nextEntry}
}
`

// describeFSM returns the contents of metadata.FSMSection. Its Untested lists the limits of a search, which the verdict
// repeats.
func (s *source) describeFSM(p *program) *metadata.FSM {
	f := &metadata.FSM{Type: s.fsm.Name(), Creation: s.fsm.Creation(), Untested: s.fsm.Untested()}
	f.Package = s.Root.Name
	f.Accepted = p.accepted
	if s.fsm.Constructor != nil {
		f.Constructor = s.fsm.Constructor.Name()
	}
	for _, m := range p.methods {
		if m.isInferredGetter {
			f.Getters = append(f.Getters, m.name)
		}
	}

	var excused []string
	for o := range p.ignored {
		if !isMethod(o) {
			excused = append(excused, o.Name())
		}
	}
	slices.Sort(excused)
	if excused != nil {
		f.Untested = append(f.Untested, "package variables were not compared ("+strings.Join(excused, ", ")+")")
	}

	// If the package is also an ordinary program, the properties of that program's state are not in this module.
	isDisplaced := func(m method) bool { return m.kind == property && !p.isReadOnly(m.fn.Origin()) }
	if other, _ := s.ordinaryProgram(); other != nil && slices.ContainsFunc(other.methods, isDisplaced) {
		f.Untested = append(f.Untested, "the properties of "+other.stateType().Name()+" were not judged")
	}

	finder := newProgramFinder(s)
	if failure := catchPanic(func() { f.Untested = append(f.Untested, finder.risks(p, s.fsm)...) }); failure != nil {
		s.warn(s.fsm.Type.Obj().Pos(), "the analysis of the replicated fields has failed (%v)", failure)
	}
	return f
}

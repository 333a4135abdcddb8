package fsmbuild

import (
	"cmp"
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/raftfsm"
)

// owner is the set of the machines that a Raft or a raft.Config may serve.
type owner int

const (
	// otherMachine is a machine that is not under test, or no machine, as in a tool that starts no node.
	otherMachine owner = 1 << iota
	// unknownMachine means that the value could not be followed, as through a map or a library.
	unknownMachine
	// ownMachine is the machine under test, or a wrapper of it.
	ownMachine

	noEvidence owner = 0
)

// trace follows a value backwards, on each path until judge returns an owner. It returns the union of those.
func (f *flow) trace(start value, judge func(value) owner) (found owner) {
	ordered.Closure(func(v value) []value {
		if f.info.Types[v.expr].IsNil() {
			return nil
		}
		if o := judge(v); o != noEvidence {
			found |= o
			return nil
		}

		sources := f.sources(v)
		if sources == nil {
			found |= unknownMachine
		}
		return sources
	}, start)
	return found
}

// ownerOfRaft follows the receiver of the method at m back to the calls of NewRaft that may have created it.
func (s *server) ownerOfRaft(receiver ast.Expr, m mention) owner {
	start := holder{expr: receiver}
	for _, field := range gotypes.Fields(gotypes.WithoutPointer(s.typeOf(receiver))) {
		if field.Embedded() && s.isRaftType(field.Type(), "Raft") {
			start = s.holderOf(field)
		}
	}

	var viaField, viaImportedField bool
	found := s.trace(value{holder: start}, func(v value) owner {
		if v.variable != nil && v.variable.IsField() {
			viaField = true
			viaImportedField = viaImportedField || v.variable.Pkg().Path() != m.in.path
		}
		if call, _ := v.expr.(*ast.CallExpr); s.raftFunction(call) == "NewRaft" {
			return s.ownerOfStart(call, v)
		}
		return noEvidence
	})

	// If services share a node type, its field seems to hold all their Rafts. The service that reads it decides.
	isShared := viaField && found&ownMachine != 0 && found&otherMachine != 0
	if isShared && (viaImportedField && s.isOtherService(m.in) || s.isOnlyCalledByOthers(m)) {
		return otherMachine
	}
	return found
}

// isOtherService reports whether a package neither imports the own machine nor is among the packages nearest to it.
func (s *server) isOtherService(p *treePackage) bool {
	return s.toOwn[p.path] == 0 && !slices.Contains(s.nearest(), p.path)
}

// isOnlyCalledByOthers reports whether the method around m has callers, and all of them are in other services.
func (s *server) isOnlyCalledByOthers(m mention) (isCalled bool) {
	method, _ := m.declaration().(*ast.FuncDecl)
	if method == nil || method.Recv == nil || s.isOtherService(m.in) {
		return false
	}

	for _, use := range s.mentionsOf(method.Name.Name) {
		if _, isSelected := use.path[0].(*ast.SelectorExpr); !isSelected || use.name == m.name {
			continue
		}
		s.addPackage(use.in)
		fn, _ := s.info.Uses[use.name].(*types.Func)
		isDirect := fn != nil && fn.Pkg() != nil && fn.Pkg().Path() == m.in.path
		if mayCall := isDirect || fn == nil || gotypes.IsAbstract(fn); mayCall && !s.isOtherService(use.in) {
			return false
		}
		isCalled = isCalled || isDirect
	}
	return isCalled
}

// aliasesOf follows a configuration backwards, and returns the values that point to the same one.
func (f *flow) aliasesOf(config ast.Expr) []value {
	isInCallee := func(v value) bool { return v.calls[0] != nil }
	all := ordered.Closure(func(v value) []value {
		switch {
		case v.variable == nil:
		case isInCallee(v) && (v.variable.IsField() || gotypes.IsPackageVariable(v.variable.Var)):
			return []value{{holder: v.holder}} // a getter returns the same one to all callers
		case gotypes.IsStruct(v.variable.Type()): // a copy
			return nil
		}
		return f.sources(v)
	}, value{expr: config})

	// The function that has returned the configuration cannot see a later change.
	return slices.DeleteFunc(all, isInCallee)
}

// ownerOfConfig returns the machines with which the uses of a configuration pass it to raft.
func (f *flow) ownerOfConfig(uses []value) (found owner) {
	for _, v := range uses {
		if v.variable != nil && f.from[v.holder] == nil { // as the parameter of an interface's method
			found |= unknownMachine
		}

		for _, m := range f.from[v.holder] {
			switch name := f.raftFunction(m.call); {
			case name == "NewRaft":
				found |= f.ownerOfStart(m.call, v)
			case name == "GetConfiguration", name == "RecoverCluster", name == "BootstrapCluster": // they start no node
				found |= otherMachine
			case name == "" && m.to == holder{}:
				found |= unknownMachine
			}
		}
	}
	return found
}

// ownerOfStart returns the machines that a call of NewRaft may get, with the call stack of v.
func (f *flow) ownerOfStart(call *ast.CallExpr, v value) owner {
	v, ok := machineOfStart(call, v)
	if !ok {
		return unknownMachine
	}
	return cmp.Or(f.trace(v, f.judgeMachine), otherMachine) // only nil leaves no evidence
}

// machineOfStart moves v to the machine in a call of NewRaft, and reports whether the call has that argument.
func machineOfStart(call *ast.CallExpr, v value) (_ value, ok bool) {
	const machineArg = 1
	if len(call.Args) <= machineArg {
		return v, false
	}
	v.holder = holder{expr: call.Args[machineArg]}
	return v, true
}

// concreteMachine returns the type of v if that has Apply and is no interface, and else nil.
func (f *flow) concreteMachine(v value) types.Type {
	t := f.typeOf(v.expr)
	if results, ok := t.(*types.Tuple); ok && v.result < results.Len() {
		t = results.At(v.result).Type()
	}
	if types.IsInterface(t) || !f.takesEntries(t) {
		return nil
	}
	return t
}

// judgeMachine identifies a machine by its concrete type. For an interface or a wrapper of any machine, it returns
// noEvidence, so that trace goes on.
func (f *flow) judgeMachine(v value) owner {
	t := f.concreteMachine(v)
	if t == nil {
		return noEvidence
	}

	isInServer := func(m *raftfsm.Machine) bool { return !f.in.Source.IsTest(m.Type.Obj().Pos()) }
	switch {
	case slices.ContainsFunc(f.partsOf(t), f.isOwnMachine):
		return ownMachine
	case f.mayHoldMachine(t): // the literal of a wrapper leads on to its machine
		return noEvidence
	case f.in.IsGuess, !slices.ContainsFunc(f.in.Machines(), isInServer), f.forwardsEntries(t):
		return unknownMachine
	}
	return otherMachine
}

// forwardsEntries reports whether the method Apply of a type passes an entry to code that may be the own machine. Such
// a wrapper keeps its machine where its type does not show it, as in an atomic.Value or a package variable.
func (f *flow) forwardsEntries(wrapper types.Type) bool {
	apply := gotypes.Method(wrapper, "Apply")
	if apply == nil || !f.isInTree(apply) {
		return false
	}
	for _, decl := range f.functionsNamed(f.packages[apply.Pkg().Path()], apply.Name()) {
		if isNamedAs(f.info.Defs[decl.Name], apply) {
			return slices.ContainsFunc(slices.Collect(ast.Preorder(decl)), f.mayCallOwnMachine)
		}
	}
	return false
}

// functionsNamed returns a package's functions and methods that have a name and a body. If there are any, it adds the
// package.
func (f *flow) functionsNamed(p *treePackage, name string) (all []*ast.FuncDecl) {
	for _, file := range f.parse(p) {
		for _, d := range file.Decls {
			if decl, ok := d.(*ast.FuncDecl); ok && decl.Name.Name == name && decl.Body != nil {
				f.addPackage(p)
				all = append(all, decl)
			}
		}
	}
	return all
}

// isNamedAs compares names, since checking and importing a package give two objects for one function.
func isNamedAs(o types.Object, method *types.Func) bool {
	fn, _ := o.(*types.Func)
	return fn != nil && fn.FullName() == method.Origin().FullName()
}

// mayCallOwnMachine reports whether a node is a call that gives an entry to the own machine, an interface or a function
// value.
func (f *flow) mayCallOwnMachine(n ast.Node) bool {
	call, _ := n.(*ast.CallExpr)
	if call == nil || !f.takesEntries(f.typeOf(call.Fun)) {
		return false
	}
	fn, _ := f.info.Uses[gosource.NameOf(call.Fun)].(*types.Func)
	if fn == nil || gotypes.IsAbstract(fn) {
		return true
	}
	receiver := fn.Signature().Recv()
	return receiver != nil && f.isOwnMachine(gotypes.WithoutPointer(receiver.Type()))
}

// partsOf returns a type and the types within it. It stops at raft.Raft, whose FSM would make every machine that
// keeps its Raft look like a wrapper.
func (t *tree) partsOf(whole types.Type) []types.Type {
	return ordered.Closure(func(part types.Type) []types.Type {
		if t.isRaftType(part, "Raft") {
			return nil
		}
		return gotypes.Parts(part)
	}, types.Unalias(whole))
}

// mayHoldMachine reports whether a type has an interface or a function that can stand for any machine.
func (t *tree) mayHoldMachine(whole types.Type) bool {
	return slices.ContainsFunc(t.partsOf(whole), func(part types.Type) bool {
		return (types.IsInterface(part) || gotypes.Is[*types.Signature](part)) && t.takesEntries(part)
	})
}

// wrappedField returns the one field in which a machine may hold another, or nil.
func (t *tree) wrappedField(wrapper types.Type) *types.Var {
	if !t.takesEntries(wrapper) {
		return nil
	}
	fields := slices.DeleteFunc(gotypes.Fields(wrapper), func(v *types.Var) bool { return !t.mayHoldMachine(v.Type()) })
	if len(fields) != 1 {
		return nil
	}
	return fields[0]
}

func (t *tree) isOwnMachine(of types.Type) bool {
	return slices.ContainsFunc(t.in.Machines(), func(m *raftfsm.Machine) bool {
		return gotypes.QualifiedName(m.Type) == gotypes.QualifiedName(of)
	})
}

// takesEntries reports whether a function, or the method Apply of a type, has a *raft.Log as its first parameter.
func (t *tree) takesEntries(of types.Type) bool {
	if apply := gotypes.Method(of, "Apply"); apply != nil {
		of = apply.Type()
	}
	signature, ok := of.Underlying().(*types.Signature)
	return ok && signature.Params().Len() > 0 && t.isRaftType(signature.Params().At(0).Type(), "Log")
}

func (t *tree) isRaftType(of types.Type, name string) bool {
	return gotypes.IsNamed(gotypes.WithoutPointer(of), t.in.Raft, name)
}

// raftFunction returns the name of the callee if package raft declares it, and else "". call may be nil.
func (t *tree) raftFunction(call *ast.CallExpr) string {
	if call == nil {
		return ""
	}
	if o := t.info.Uses[gosource.NameOf(call.Fun)]; o != nil && o.Pkg() != nil && o.Pkg().Path() == t.in.Raft {
		return o.Name()
	}
	return ""
}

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

// A module may have several services that use raft, and tools that start no node. A line that configures or calls raft
// only concerns the tested machine if its raft.Raft or raft.Config serves that machine. This file follows such a value
// through the flowGraph to the calls of raft.NewRaft, and classifies the machines that those calls get.

// owner is a set of the classes of machine that a Raft or a raft.Config may serve.
type owner int

const (
	// otherMachine is a machine that is not under test, or no machine, as in a tool that starts no node.
	otherMachine owner = 1 << iota
	// unknownMachine means that the value could not be followed, as through a map or a library.
	unknownMachine
	// testedMachine is the machine under test, or a wrapper of it.
	testedMachine

	// noEvidence is the empty set.
	noEvidence owner = 0
)

// trace follows a value backwards, on each path until classify returns an owner, and returns the union of those owners.
// A path that ends before that adds unknownMachine, unless it ends at nil.
func (f *flowGraph) trace(start pathNode, classify func(pathNode) owner) (found owner) {
	ordered.Closure(func(v pathNode) []pathNode {
		if f.info.Types[v.expr].IsNil() {
			return nil
		}
		if o := classify(v); o != noEvidence {
			found |= o
			return nil
		}

		sources := f.predecessors(v)
		if sources == nil {
			found |= unknownMachine
		}
		return sources
	}, start)
	return found
}

// ownerOfRaft follows the receiver of the method at m back to the calls of NewRaft that may have created it, and
// returns the machines that they get.
func (s *serverAnalysis) ownerOfRaft(receiver ast.Expr, m mention) owner {
	// If the method is promoted from an embedded Raft, that field is the true receiver.
	start := flowNode{expr: receiver}
	for _, field := range gotypes.Fields(gotypes.WithoutPointer(s.typeOf(receiver))) {
		if field.Embedded() && s.isRaftType(field.Type(), "Raft") {
			start = s.nodeOf(field)
		}
	}

	var viaField, viaImportedField bool
	found := s.trace(pathNode{flowNode: start}, func(v pathNode) owner {
		if v.variable != nil && v.variable.IsField() {
			viaField = true
			viaImportedField = viaImportedField || v.variable.Pkg().Path() != m.in.path
		}
		if call, _ := v.expr.(*ast.CallExpr); s.raftFunction(call) == "NewRaft" {
			return s.ownerOfNewRaft(call, v)
		}
		return noEvidence
	})

	// If several services share a struct for their nodes, its field seems to hold the Rafts of all of them. The service
	// that reads the field then decides.
	isShared := viaField && found&testedMachine != 0 && found&otherMachine != 0
	if isShared && (viaImportedField && s.isOtherService(m.in) || s.isOnlyCalledByOthers(m)) {
		return otherMachine
	}
	return found
}

// isOtherService reports whether a package neither imports the tested machine nor is among the packages nearest to it.
func (s *serverAnalysis) isOtherService(p *treePackage) bool {
	return s.testedDistance[p.path] == 0 && !slices.Contains(s.nearest(), p.path)
}

// isOnlyCalledByOthers reports whether the method around m has callers, and all of them are in other services.
func (s *serverAnalysis) isOnlyCalledByOthers(m mention) (isCalled bool) {
	method, _ := m.declaration().(*ast.FuncDecl)
	if method == nil || method.Recv == nil || s.isOtherService(m.in) {
		return false
	}

	for _, use := range s.mentionsOf(method.Name.Name) {
		if _, isSelected := use.path[0].(*ast.SelectorExpr); !isSelected || use.name == m.name {
			continue
		}
		s.addPackage(use.in)

		// An unresolved name or a method of an interface may call it too.
		fn, _ := s.info.Uses[use.name].(*types.Func)
		isDirect := fn != nil && fn.Pkg() != nil && fn.Pkg().Path() == m.in.path
		if mayCall := isDirect || fn == nil || gotypes.IsAbstract(fn); mayCall && !s.isOtherService(use.in) {
			return false
		}
		isCalled = isCalled || isDirect
	}
	return isCalled
}

// aliasesOf follows a configuration backwards, and returns the nodes that refer to the same raft.Config.
func (f *flowGraph) aliasesOf(config ast.Expr) []pathNode {
	isInCallee := func(v pathNode) bool { return v.calls[0] != nil }
	all := ordered.Closure(func(v pathNode) []pathNode {
		switch {
		case v.variable == nil:
		case isInCallee(v) && (v.variable.IsField() || gotypes.IsPackageVariable(v.variable.Var)):
			return []pathNode{{flowNode: v.flowNode}} // a getter returns the same value to all callers
		case gotypes.IsStruct(v.variable.Type()): // a struct variable holds a copy
			return nil
		}
		return f.predecessors(v)
	}, pathNode{expr: config})

	// The function that has returned the configuration cannot see a later change.
	return slices.DeleteFunc(all, isInCallee)
}

// ownerOfConfig returns the machines with which a configuration is passed to raft. uses has the nodes that it reaches.
func (f *flowGraph) ownerOfConfig(uses []pathNode) (found owner) {
	for _, v := range uses {
		if v.variable != nil && f.outEdges[v.flowNode] == nil { // a dead end, such as an interface's parameter
			found |= unknownMachine
		}

		for _, m := range f.outEdges[v.flowNode] {
			switch name := f.raftFunction(m.call); {
			case name == "NewRaft":
				found |= f.ownerOfNewRaft(m.call, v)
			case name == "GetConfiguration", name == "RecoverCluster", name == "BootstrapCluster": // they start no node
				found |= otherMachine
			case name == "" && m.to == flowNode{}:
				found |= unknownMachine
			}
		}
	}
	return found
}

// ownerOfNewRaft returns the machines that a call of NewRaft may get, given the call stack of v.
func (f *flowGraph) ownerOfNewRaft(call *ast.CallExpr, v pathNode) owner {
	v, ok := machineArgument(call, v)
	if !ok {
		return unknownMachine
	}
	return cmp.Or(f.trace(v, f.classifyMachine), otherMachine) // only nil leaves no evidence
}

// machineArgument returns the node of the FSM argument in a call of NewRaft, with the call stack of v. ok is false if
// the call has no such argument.
func machineArgument(call *ast.CallExpr, v pathNode) (_ pathNode, ok bool) {
	const machineArg = 1
	if len(call.Args) <= machineArg {
		return v, false
	}
	v.flowNode = flowNode{expr: call.Args[machineArg]}
	return v, true
}

// concreteMachine returns the type of v if that has Apply and is no interface, and else nil.
func (f *flowGraph) concreteMachine(v pathNode) types.Type {
	t := f.typeOf(v.expr)
	if results, ok := t.(*types.Tuple); ok && v.result < results.Len() {
		t = results.At(v.result).Type()
	}
	if types.IsInterface(t) || !f.takesEntries(t) {
		return nil
	}
	return t
}

// classifyMachine identifies a machine by its concrete type. For an interface, or a wrapper that can hold any machine,
// it returns noEvidence, so that trace goes on.
func (f *flowGraph) classifyMachine(v pathNode) owner {
	t := f.concreteMachine(v)
	if t == nil {
		return noEvidence
	}

	isInServer := func(m *raftfsm.Machine) bool { return !f.in.Source.IsTest(m.Type.Obj().Pos()) }
	switch {
	case slices.ContainsFunc(f.partsOf(t), f.isTestedMachine):
		return testedMachine
	case f.mayHoldMachine(t): // the literal of a wrapper leads on to its machine
		return noEvidence
	case f.in.IsGuess, !slices.ContainsFunc(f.in.Machines(), isInServer), f.forwardsEntries(t):
		// The tested type is uncertain, or is declared by a test, or t may be a wrapper whose type does not show it.
		return unknownMachine
	}
	return otherMachine
}

// forwardsEntries reports whether the method Apply of a type passes an entry to code that may be the tested machine.
// Such a wrapper keeps its machine where its type does not show it, as in an atomic.Value or a package variable.
func (f *flowGraph) forwardsEntries(wrapper types.Type) bool {
	apply := gotypes.Method(wrapper, "Apply")
	if apply == nil || !f.isInTree(apply) {
		return false
	}
	for _, decl := range f.functionsNamed(f.packages[apply.Pkg().Path()], apply.Name()) {
		if isNamedAs(f.info.Defs[decl.Name], apply) {
			return slices.ContainsFunc(slices.Collect(ast.Preorder(decl)), f.mayCallTested)
		}
	}
	return false
}

// functionsNamed returns a package's functions and methods with the given name that have a body. If there are any, it
// adds the package to the graph.
func (f *flowGraph) functionsNamed(p *treePackage, name string) (all []*ast.FuncDecl) {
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

// isNamedAs reports whether o is the method. It compares full names, since checking and importing a package give two
// objects for one function.
func isNamedAs(o types.Object, method *types.Func) bool {
	fn, _ := o.(*types.Func)
	return fn != nil && fn.FullName() == method.Origin().FullName()
}

// mayCallTested reports whether a node is a call that passes an entry to the tested machine, an interface or a function
// value.
func (f *flowGraph) mayCallTested(n ast.Node) bool {
	call, _ := n.(*ast.CallExpr)
	if call == nil || !f.takesEntries(f.typeOf(call.Fun)) {
		return false
	}
	fn, _ := f.info.Uses[gosource.NameOf(call.Fun)].(*types.Func)
	if fn == nil || gotypes.IsAbstract(fn) {
		return true
	}
	receiver := fn.Signature().Recv()
	return receiver != nil && f.isTestedMachine(gotypes.WithoutPointer(receiver.Type()))
}

// partsOf returns a type and the types within it. It stops at raft.Raft, whose FSM would make every machine that
// keeps its Raft look like a wrapper.
func (t *sourceTree) partsOf(whole types.Type) []types.Type {
	return ordered.Closure(func(part types.Type) []types.Type {
		if t.isRaftType(part, "Raft") {
			return nil
		}
		return gotypes.Parts(part)
	}, types.Unalias(whole))
}

// mayHoldMachine reports whether a type contains an interface or a function that takes entries, and so can stand for
// any machine.
func (t *sourceTree) mayHoldMachine(whole types.Type) bool {
	return slices.ContainsFunc(t.partsOf(whole), func(part types.Type) bool {
		return (types.IsInterface(part) || gotypes.Is[*types.Signature](part)) && t.takesEntries(part)
	})
}

// wrappedField returns the only field in which a machine may hold another machine, or nil if it has none or several.
func (t *sourceTree) wrappedField(wrapper types.Type) *types.Var {
	if !t.takesEntries(wrapper) {
		return nil
	}
	fields := slices.DeleteFunc(gotypes.Fields(wrapper), func(v *types.Var) bool { return !t.mayHoldMachine(v.Type()) })
	if len(fields) != 1 {
		return nil
	}
	return fields[0]
}

func (t *sourceTree) isTestedMachine(of types.Type) bool {
	return slices.ContainsFunc(t.in.Machines(), func(m *raftfsm.Machine) bool {
		return gotypes.QualifiedName(m.Type) == gotypes.QualifiedName(of)
	})
}

// takesEntries reports whether a function, or the method Apply of a type, has a *raft.Log as its first parameter.
func (t *sourceTree) takesEntries(of types.Type) bool {
	if apply := gotypes.Method(of, "Apply"); apply != nil {
		of = apply.Type()
	}
	signature, ok := of.Underlying().(*types.Signature)
	return ok && signature.Params().Len() > 0 && t.isRaftType(signature.Params().At(0).Type(), "Log")
}

func (t *sourceTree) isRaftType(of types.Type, name string) bool {
	return gotypes.IsNamed(gotypes.WithoutPointer(of), t.in.Raft, name)
}

// raftFunction returns the name of the callee if package raft declares it, and else "". call may be nil.
func (t *sourceTree) raftFunction(call *ast.CallExpr) string {
	if call == nil {
		return ""
	}
	if o := t.info.Uses[gosource.NameOf(call.Fun)]; o != nil && o.Pkg() != nil && o.Pkg().Path() == t.in.Raft {
		return o.Name()
	}
	return ""
}

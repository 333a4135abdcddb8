package fsmbuild

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// If the line that sets NoSnapshotRestoreOnStart is wrongly attributed to another machine, the judge tests starts with
// Restore, and may report a violation in a start that the server never makes. So for that option, this file applies a
// stricter test than owner.go: a type with Apply is another machine only if its code cannot reach the tested machine.
// Otherwise it may be a wrapper.

// mayBeWrapped reports whether a setting that seems to be for another machine may serve a wrapper of the tested
// machine.
func (s *serverAnalysis) mayBeWrapped(setting optionSetting) bool {
	for _, v := range setting.uses {
		for _, m := range s.outEdges[v.flowNode] {
			if s.raftFunction(m.call) == "NewRaft" && s.mayStartWrapper(m.call, v) {
				return true
			}
		}
	}

	// If the data flow shows no machine, the line was attributed to the nearest machine, which may be a wrapper too.
	return s.ownerOfConfig(setting.uses) != otherMachine &&
		slices.Contains(s.nearestPackages(s.declaresWrapper), setting.in.path)
}

// mayStartWrapper reports whether a call of NewRaft may get a wrapper of the tested machine, given the call stack of v.
func (s *serverAnalysis) mayStartWrapper(call *ast.CallExpr, v pathNode) (mayWrap bool) {
	v, ok := machineArgument(call, v)
	if !ok {
		return false
	}

	hasMachineField := false
	found := s.trace(v, func(v pathNode) owner {
		o, t := s.classifyMachine(v), s.concreteMachine(v)
		switch {
		case t == nil:
		case o == noEvidence:
			// trace follows the field that holds the wrapped machine. Only a direct use of the tested machine counts
			// here.
			hasMachineField = true
			mayWrap = mayWrap || s.reachOf(t)&testedMachine != 0
		default:
			mayWrap = mayWrap || s.reachOf(t) != noEvidence
		}
		return o
	})
	return mayWrap || (hasMachineField && found&unknownMachine != 0)
}

// declaresWrapper reports whether a package declares a type with Apply that may reach the tested machine.
func (s *serverAnalysis) declaresWrapper(path string) bool {
	pkg, _ := s.importPackage(path) // a package of the tree has no error
	return slices.ContainsFunc(gotypes.Objects[*types.TypeName](pkg), func(name *types.TypeName) bool {
		t := types.NewPointer(name.Type())
		return s.takesEntries(t) && s.reachOf(t) != noEvidence
	})
}

// reachOf follows all code that raft can run through a machine's methods. Its result has testedMachine if that code
// uses the tested machine, and unknownMachine if it may pass its work to code that cannot be followed. It is noEvidence
// if the code does neither.
func (s *serverAnalysis) reachOf(machine types.Type) (found owner) {
	var roots []ast.Node
	for _, name := range []string{"Apply", "ApplyBatch", "Snapshot", "Restore"} {
		method := gotypes.Method(machine, name)
		if method == nil {
			continue
		}

		// A library cannot name the tested machine, but may have been given it.
		if !s.isInTree(method) && slices.ContainsFunc(s.partsOf(machine), s.mayHoldTested) {
			found |= unknownMachine
		}
		roots = append(roots, s.bodiesOf(method)...)
	}

	ordered.Closure(func(body ast.Node) (next []ast.Node) {
		ast.PreorderStack(body, nil, func(n ast.Node, stack []ast.Node) bool {
			if e, ok := n.(ast.Expr); ok {
				o, bodies := s.reachOfExpression(e, stack[len(stack)-1])
				found |= o
				next = append(next, bodies...)
			}
			return true
		})
		return next
	}, roots...)
	return found
}

// reachOfExpression is reachOf for one expression. It also returns the bodies of the functions that e may stand for.
func (s *serverAnalysis) reachOfExpression(e ast.Expr, parent ast.Node) (owner, []ast.Node) {
	if s.isTestedMachine(gotypes.WithoutPointer(s.typeOf(e))) {
		return testedMachine, nil
	}
	if s.escapes(e, parent) {
		return unknownMachine, nil
	}
	if call, ok := parent.(*ast.CallExpr); ok && call.Fun == e && s.isFunctionValue(e) {
		return s.functionsIn(e)
	}

	id, _ := e.(*ast.Ident)
	fn, _ := s.info.Uses[id].(*types.Func)
	if fn == nil {
		return noEvidence, nil
	}
	return s.reachOfFunction(fn)
}

// reachOfFunction is like reachOfExpression for the name of a function or a method.
func (s *serverAnalysis) reachOfFunction(fn *types.Func) (owner, []ast.Node) {
	receiver := fn.Signature().Recv()
	switch {
	case receiver == nil:
	case s.isTestedMachine(gotypes.WithoutPointer(receiver.Type())):
		return testedMachine, nil
	case !gotypes.IsAbstract(fn):
	case s.takesEntries(fn.Type()), s.isInTree(fn) && s.mayHoldTested(receiver.Type()):
		// The interface may hold the tested machine.
		return unknownMachine, nil
	case fn.Name() == "Restore" && s.isRaftType(receiver.Type(), "FSM"):
		return unknownMachine, nil
	}
	return noEvidence, s.bodiesOf(fn)
}

// isFunctionValue reports whether the operand of a call is neither a declared function, a builtin nor a type.
func (s *serverAnalysis) isFunctionValue(e ast.Expr) bool {
	_, isDeclared := s.info.Uses[gosource.NameOf(e)].(*types.Func)
	return !isDeclared && s.info.Types[e].IsValue() && gotypes.Is[*types.Signature](s.typeOf(e))
}

// functionsIn is like reachOfExpression for a function value, which it follows back to its functions.
func (s *serverAnalysis) functionsIn(e ast.Expr) (found owner, bodies []ast.Node) {
	const isFollowed = otherMachine // only a marker: trace ends a path at any owner
	found = s.trace(pathNode{expr: e}, func(v pathNode) owner {
		if literal, ok := v.expr.(*ast.FuncLit); ok {
			bodies = append(bodies, literal.Body)
			return isFollowed
		}
		fn, _ := s.info.Uses[gosource.NameOf(v.expr)].(*types.Func)
		if fn == nil {
			return noEvidence
		}
		o, more := s.reachOfFunction(fn)
		bodies = append(bodies, more...)
		return o | isFollowed
	})
	return found &^ isFollowed, bodies
}

// escapes reports whether e may carry work to code that reachOf does not follow: data is sent on a channel, or an entry
// is stored or given to a library.
func (s *serverAnalysis) escapes(e ast.Expr, parent ast.Node) bool {
	t := s.typeOf(e)
	isEntry := !s.info.Types[e].IsType() && slices.ContainsFunc(gotypes.WithElements(t), func(t types.Type) bool {
		return s.isRaftType(t, "Log")
	})

	switch parent := parent.(type) {
	case *ast.SendStmt:
		isEmpty := gotypes.IsStruct(t) && gotypes.Fields(t) == nil
		isSignal := isEmpty || gotypes.IsBasicWith(t, types.IsBoolean|types.IsNumeric)
		return e == parent.Value && !isSignal
	case *ast.CallExpr:
		return isEntry && !s.isFollowed(parent)
	case *ast.CompositeLit, *ast.KeyValueExpr:
		return isEntry
	case *ast.AssignStmt:
		return isEntry && slices.ContainsFunc(parent.Lhs, s.hidesValue)
	}
	return false
}

// hidesValue reports whether the target of an assignment outlives its function, or is an interface.
// reachOf cannot follow a value there.
func (s *serverAnalysis) hidesValue(target ast.Expr) bool {
	id, _ := target.(*ast.Ident)
	return id == nil || gotypes.IsPackageVariable(s.info.ObjectOf(id)) || types.IsInterface(s.typeOf(id))
}

// isFollowed reports whether reachOf sees all that a call can do with its arguments.
func (s *serverAnalysis) isFollowed(call *ast.CallExpr) bool {
	switch callee := s.info.Uses[gosource.NameOf(call.Fun)].(type) {
	case *types.Builtin:
		return true
	case *types.Func:
		return s.isInTree(callee) || (callee.Pkg() != nil && onlyPrints(callee.Pkg().Path()))
	}
	return s.isFunctionValue(call.Fun)
}

// onlyPrints reports whether a package only formats or logs its arguments.
func onlyPrints(path string) bool {
	return slices.Contains([]string{"fmt", "log", "log/slog"}, path) || library.Of(path).Is(library.Logger)
}

// mayHoldTested reports whether a type is a function, or an interface whose methods the tested machine has. It compares
// only the methods' names, since checking and importing a package give two objects for one type.
func (s *serverAnalysis) mayHoldTested(t types.Type) bool {
	methods, isInterface := t.Underlying().(*types.Interface)
	if !isInterface {
		return gotypes.Is[*types.Signature](t)
	}

	for _, tested := range s.in.Machines() {
		lacks := func(m *types.Func) bool { return gotypes.Method(types.NewPointer(tested.Type), m.Name()) == nil }
		if !slices.ContainsFunc(slices.Collect(methods.Methods()), lacks) {
			return true
		}
	}
	return false
}

func (t *sourceTree) isInTree(fn *types.Func) bool {
	return fn.Pkg() != nil && t.packages[fn.Pkg().Path()] != nil
}

// bodiesOf returns the body of a function in the tree. For a method of an interface in the tree, it returns the bodies
// of all methods with that name in the related packages. The tested machine's methods count only if a struct embeds
// it: otherwise, mayHoldTested has already decided whether the interface can hold it.
func (s *serverAnalysis) bodiesOf(fn *types.Func) (bodies []ast.Node) {
	if !s.isInTree(fn) {
		return nil
	}
	paths := []string{fn.Pkg().Path()}
	if gotypes.IsAbstract(fn) {
		paths = s.related
	}

	for _, path := range paths {
		p := s.packages[path]
		if p == nil || !p.hasText(fn.Name()) {
			continue
		}
		for _, decl := range s.functionsNamed(p, fn.Name()) {
			mayImplement := gotypes.IsAbstract(fn) && decl.Recv != nil
			if mayImplement && s.isTestedMethod(decl) {
				mayImplement = s.isTestedEmbedded()
			}
			if mayImplement || isNamedAs(s.info.Defs[decl.Name], fn) {
				bodies = append(bodies, decl.Body)
			}
		}
	}
	return bodies
}

func (s *serverAnalysis) isTestedMethod(decl *ast.FuncDecl) bool {
	method, _ := s.info.Defs[decl.Name].(*types.Func)
	return method != nil && s.isTestedMachine(gotypes.WithoutPointer(method.Signature().Recv().Type()))
}

// isTestedEmbedded reports whether a struct embeds the tested machine, and so may add the methods that an interface
// needs.
func (s *serverAnalysis) isTestedEmbedded() bool {
	embedsTested := func(name *types.TypeName) bool {
		return slices.ContainsFunc(gotypes.Fields(name.Type()), func(field *types.Var) bool {
			return field.Embedded() && s.isTestedMachine(gotypes.WithoutPointer(field.Type()))
		})
	}
	return slices.ContainsFunc(s.related, func(path string) bool {
		if s.packages[path] == nil {
			return false
		}
		pkg, _ := s.importPackage(path) // a package of the tree has no error
		return slices.ContainsFunc(gotypes.Objects[*types.TypeName](pkg), embedsTested)
	})
}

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

// A line that is taken for another machine's makes a start with Restore count in full, although the server may never
// make one. So for skipOption, a type with Apply is another machine only if its code cannot reach the own one.

// mayBeWrapped reports whether a setting that seems to be another machine's may serve a wrapper of the own one.
func (s *server) mayBeWrapped(one setting) bool {
	for _, v := range one.uses {
		for _, m := range s.from[v.holder] {
			if s.raftFunction(m.call) == "NewRaft" && s.mayStartWrapper(m.call, v) {
				return true
			}
		}
	}

	// Without a visible machine, the nearest one has decided, which may be a wrapper too.
	return s.ownerOfConfig(one.uses) != otherMachine &&
		slices.Contains(s.nearestPackages(s.declaresWrapper), one.in.path)
}

// mayStartWrapper reports whether a call of NewRaft may get a wrapper of the own machine, with the call stack of v.
func (s *server) mayStartWrapper(call *ast.CallExpr, v value) (mayWrap bool) {
	v, ok := machineOfStart(call, v)
	if !ok {
		return false
	}

	hasField := false
	found := s.trace(v, func(v value) owner {
		o, t := s.judgeMachine(v), s.concreteMachine(v)
		switch {
		case t == nil:
		case o == noEvidence: // trace follows the field that holds its machine, so only a second machine counts here
			hasField = true
			mayWrap = mayWrap || s.reachOf(t)&ownMachine != 0
		default:
			mayWrap = mayWrap || s.reachOf(t) != noEvidence
		}
		return o
	})
	return mayWrap || (hasField && found&unknownMachine != 0)
}

// declaresWrapper reports whether a package declares a type with Apply that may reach the own machine.
func (s *server) declaresWrapper(path string) bool {
	pkg, _ := s.importPackage(path) // a package of the tree has no error
	return slices.ContainsFunc(gotypes.Objects[*types.TypeName](pkg), func(name *types.TypeName) bool {
		t := types.NewPointer(name.Type())
		return s.takesEntries(t) && s.reachOf(t) != noEvidence
	})
}

// reachOf follows the code that raft runs in a machine. It returns ownMachine if that names the own machine,
// unknownMachine if it may pass its work on unseen, and noEvidence if it does neither.
func (s *server) reachOf(machine types.Type) (found owner) {
	var roots []ast.Node
	for _, name := range []string{"Apply", "ApplyBatch", "Snapshot", "Restore"} {
		method := gotypes.Method(machine, name)
		if method == nil {
			continue
		}

		// A library cannot name the own machine, but it may have been given it.
		if !s.isInTree(method) && slices.ContainsFunc(s.partsOf(machine), s.mayStandForOwn) {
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
func (s *server) reachOfExpression(e ast.Expr, parent ast.Node) (owner, []ast.Node) {
	if s.isOwnMachine(gotypes.WithoutPointer(s.typeOf(e))) {
		return ownMachine, nil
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
func (s *server) reachOfFunction(fn *types.Func) (owner, []ast.Node) {
	receiver := fn.Signature().Recv()
	switch {
	case receiver == nil:
	case s.isOwnMachine(gotypes.WithoutPointer(receiver.Type())):
		return ownMachine, nil
	case !gotypes.IsAbstract(fn):
	case s.takesEntries(fn.Type()), s.isInTree(fn) && s.mayStandForOwn(receiver.Type()):
		return unknownMachine, nil
	case fn.Name() == "Restore" && s.isRaftType(receiver.Type(), "FSM"):
		return unknownMachine, nil
	}
	return noEvidence, s.bodiesOf(fn)
}

// isFunctionValue reports whether the operand of a call is neither a declared function, a builtin nor a type.
func (s *server) isFunctionValue(e ast.Expr) bool {
	_, isDeclared := s.info.Uses[gosource.NameOf(e)].(*types.Func)
	return !isDeclared && s.info.Types[e].IsValue() && gotypes.Is[*types.Signature](s.typeOf(e))
}

// functionsIn is like reachOfExpression for a function value, which it follows back to its functions.
func (s *server) functionsIn(e ast.Expr) (found owner, bodies []ast.Node) {
	const isFollowed = otherMachine // any owner ends a path
	found = s.trace(value{expr: e}, func(v value) owner {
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
func (s *server) escapes(e ast.Expr, parent ast.Node) bool {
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
func (s *server) hidesValue(target ast.Expr) bool {
	id, _ := target.(*ast.Ident)
	return id == nil || gotypes.IsPackageVariable(s.info.ObjectOf(id)) || types.IsInterface(s.typeOf(id))
}

// isFollowed reports whether reachOf sees all that a call can do with its arguments.
func (s *server) isFollowed(call *ast.CallExpr) bool {
	switch callee := s.info.Uses[gosource.NameOf(call.Fun)].(type) {
	case *types.Builtin:
		return true
	case *types.Func:
		return s.isInTree(callee) || (callee.Pkg() != nil && onlyPrints(callee.Pkg().Path()))
	}
	return s.isFunctionValue(call.Fun)
}

func onlyPrints(path string) bool {
	return slices.Contains([]string{"fmt", "log", "log/slog"}, path) || library.Of(path).Is(library.Logger)
}

// mayStandForOwn reports whether a type is a function, or an interface whose methods the own machine has. It compares
// only names, since checking and importing a package give two objects for one type.
func (s *server) mayStandForOwn(t types.Type) bool {
	methods, isInterface := t.Underlying().(*types.Interface)
	if !isInterface {
		return gotypes.Is[*types.Signature](t)
	}

	for _, own := range s.in.Machines() {
		lacks := func(m *types.Func) bool { return gotypes.Method(types.NewPointer(own.Type), m.Name()) == nil }
		if !slices.ContainsFunc(slices.Collect(methods.Methods()), lacks) {
			return true
		}
	}
	return false
}

func (t *tree) isInTree(fn *types.Func) bool {
	return fn.Pkg() != nil && t.packages[fn.Pkg().Path()] != nil
}

// bodiesOf returns the code of a function in the tree. For a method of an interface in the tree, it returns that of all
// methods with its name. mayStandForOwn has judged the own machine, whose methods count only if a struct embeds it.
func (s *server) bodiesOf(fn *types.Func) (bodies []ast.Node) {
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
			if mayImplement && s.isOwnMethod(decl) {
				mayImplement = s.isOwnEmbedded()
			}
			if mayImplement || isNamedAs(s.info.Defs[decl.Name], fn) {
				bodies = append(bodies, decl.Body)
			}
		}
	}
	return bodies
}

func (s *server) isOwnMethod(decl *ast.FuncDecl) bool {
	method, _ := s.info.Defs[decl.Name].(*types.Func)
	return method != nil && s.isOwnMachine(gotypes.WithoutPointer(method.Signature().Recv().Type()))
}

// isOwnEmbedded reports whether a struct embeds the own machine, and so may add the methods that an interface needs.
func (s *server) isOwnEmbedded() bool {
	embedsOwn := func(name *types.TypeName) bool {
		return slices.ContainsFunc(gotypes.Fields(name.Type()), func(field *types.Var) bool {
			return field.Embedded() && s.isOwnMachine(gotypes.WithoutPointer(field.Type()))
		})
	}
	return slices.ContainsFunc(s.related, func(path string) bool {
		if s.packages[path] == nil {
			return false
		}
		pkg, _ := s.importPackage(path) // a package of the tree has no error
		return slices.ContainsFunc(gotypes.Objects[*types.TypeName](pkg), embedsOwn)
	})
}

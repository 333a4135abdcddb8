package raftfsm

import (
	"cmp"
	"go/ast"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/internal/effects"
)

// Unless the user declares lockstepFSM, the build must find out how to create the machine. This file chooses a
// constructor that the adapter can call, or else the zero value if that is usable.

// constructorName excludes the functions that only look up a machine, or copy one. It misses a constructor with
// another name. The machine then starts as its zero value, unless unsetField shows that to be unusable.
var constructorName = regexp.MustCompile(`(?i)^(must)?(new|make|create|open|init|build)`)

// constructors returns the functions that create the machine or, if there are none, its Base. The simplest come first:
// a longer name mostly adds a variant, as NewWithCache does. The user overrides a wrong choice with lockstepFSM.
func (m *Machine) constructors() []*types.Func {
	own := m.source.constructorsOf(m.Type, m.source.Root.Types)
	if own == nil && m.Base != nil {
		return m.source.constructorsOf(m.Base, m.source.Root.Types)
	}
	return own
}

// constructorsOf returns the functions of pkg that create the type wanted, ordered by the length of their names and
// then by the number of their parameters.
func (s *Source) constructorsOf(wanted *types.Named, pkg *types.Package) (all []*types.Func) {
	for _, fn := range gotypes.Objects[*types.Func](pkg) {
		if !constructorName.MatchString(fn.Name()) || fn.Signature().Results().Len() == 0 || s.hides(fn) {
			continue
		}
		t, ok := gotypes.WithoutPointer(s.concreteResult(fn)).(*types.Named)
		if ok && t.Obj() == wanted.Obj() && (wanted.TypeArgs() == nil || types.Identical(t, wanted)) {
			all = append(all, fn)
		}
	}

	slices.SortStableFunc(all, func(a, b *types.Func) int {
		return cmp.Or(cmp.Compare(len(a.Name()), len(b.Name())), cmp.Compare(len(requiredParams(a)),
			len(requiredParams(b))))
	})
	return all
}

// concreteResult returns the type of the first result of fn. For an interface, it returns the type that all return
// statements have, if there is one. callers has the functions that are being examined, and ends a recursion.
func (s *Source) concreteResult(fn *types.Func, callers ...*types.Func) types.Type {
	declared, decl := resultOf(fn), s.FuncDecl(fn)
	if !types.IsInterface(declared) || decl == nil || slices.Contains(callers, fn) {
		return declared
	}

	var returned []types.Type
	ast.Inspect(decl.Body, func(n ast.Node) bool {
		if r, ok := n.(*ast.ReturnStmt); ok && len(r.Results) > 0 && !s.Info.Types[r.Results[0]].IsNil() {
			result := s.withoutInterface(s.initialValue(r.Results[0]))
			t := s.Info.TypeOf(result)
			if tuple, ok := t.(*types.Tuple); ok {
				t = tuple.At(0).Type()
			}
			if callee := s.Callee(result); callee != nil && types.IsInterface(t) {
				t = s.concreteResult(callee, append(callers, fn)...)
			}
			returned = append(returned, t)
		}
		_, isLiteral := n.(*ast.FuncLit)
		return !isLiteral
	})

	if returned = slices.CompactFunc(returned, types.Identical); len(returned) != 1 {
		return declared
	}
	return returned[0]
}

// initialValue returns the expression that initializes e, if e is a variable of an interface type that is never
// assigned again. Otherwise it returns e. A test needs such a variable to check a constructor's error before it returns
// the machine. An assignment through a pointer goes unnoticed.
//
// It applies only on the host. In a module it would select constructors that earlier builds did not call.
func (s *Source) initialValue(e ast.Expr) ast.Expr {
	id, isName := e.(*ast.Ident)
	if !isName || !s.ForHost || !types.IsInterface(s.Info.TypeOf(e)) {
		return e
	}
	for _, use := range s.References(s.Info.Uses[id]) {
		if assignment, ok := s.Parent(use).(*ast.AssignStmt); ok && slices.Contains(assignment.Lhs, ast.Expr(use)) {
			return e
		}
	}

	name := s.Definition(s.Info.Uses[id])
	if targets, values := gosource.Sides(s.Parent(name)); values != nil && targets[0] == name {
		return values[0]
	}
	return e
}

// withoutInterface returns the operand of a conversion to an interface, or else e.
func (s *Source) withoutInterface(e ast.Expr) ast.Expr {
	if call, ok := e.(*ast.CallExpr); ok && s.Info.Types[call.Fun].IsType() && types.IsInterface(s.Info.TypeOf(e)) {
		return call.Args[0]
	}
	return e
}

// requiredParams returns the parameters of fn but a variadic one.
func requiredParams(fn *types.Func) []*types.Var {
	params := slices.Collect(fn.Signature().Params().Variables())
	if fn.Signature().Variadic() {
		return params[:len(params)-1]
	}
	return params
}

// chooseConstructor sets m.Constructor to the first constructor that the adapter can call. It leaves it nil if there
// are no constructors and the zero value will do, and otherwise returns a refusal.
func (m *Machine) chooseConstructor() *Refusal {
	if m.Type.TypeParams() != nil {
		return m.askForFunction(m.Type.Obj().Pos(), "it has type parameters")
	}

	all := m.constructors()
	for _, fn := range all {
		if m.whyUncallable(fn) == "" {
			m.Constructor = fn
			return nil
		}
	}
	if len(all) > 0 {
		return m.refuseConstructor(all[0])
	}

	if gotypes.Is[*types.Map](m.Type) {
		return m.askForFunction(m.Type.Obj().Pos(), "it has no constructor, and its zero value is a nil map")
	}
	if field := m.unsetField(); field != nil {
		return m.askForFunction(field.Pos(), "it has no constructor, and Apply needs a value in its field "+field.Name())
	}
	return nil
}

// startsServer matches the functions that show a constructor to do more than create a machine. It errs towards asking
// for a lockstepFSM, since a call counts even if it never runs. It misses a server that a library starts.
var startsServer = regexp.MustCompile(`raft\.New(Raft|TCPTransport|FileSnapshotStore)|^net\.(Dial|Listen)`)

// whyUncallable returns why the adapter cannot call fn, such as "calls os.Create", or "" if it can.
func (m *Machine) whyUncallable(fn *types.Func) string {
	if results, _ := gotypes.Results(fn); len(results) != 1 || fn.Signature().TypeParams() != nil {
		return "has further results or type parameters"
	}
	for _, param := range requiredParams(fn) {
		if m.argumentFor(param.Type(), m.source.Qualifier) == "" {
			return "needs a value of the type " + m.source.TypeName(param.Type())
		}
	}
	if called := m.source.serverOrFileCall(fn); called != nil {
		return "calls " + qualifiedName(called)
	}
	return ""
}

func isServerStart(fn *types.Func) bool { return startsServer.MatchString(fn.FullName()) }

// serverOrFileCall returns a function by which a constructor starts Raft, or opens files or sockets. It may return nil.
func (s *Source) serverOrFileCall(constructor *types.Func) *types.Func {
	_, called := s.firstCall(s.Reach(constructor), func(fn *types.Func) bool {
		return isServerStart(fn) || s.usesFiles(effects.Yes)(fn)
	})
	return called
}

// unsetField returns a field that is nil in the zero value, and that Apply uses without setting or testing it.
// Such a machine would panic, and be accused wrongly. It errs towards the zero value: an assignment or a comparison
// anywhere in the reached code counts, even if it comes after the use.
func (m *Machine) unsetField() *types.Var {
	isNeeded := m.source.needsValue(m.source.Reach(m.Apply, m.ApplyBatch))
	return findNilField(m.Type, func(f *types.Var) bool { return m.source.Root.Types == f.Pkg() && isNeeded(f) })
}

// needsValue returns a predicate for the user's fields that code uses, but neither assigns nor compares.
func (s *Source) needsValue(code []ast.Node) func(*types.Var) bool {
	used, handled := map[types.Object]bool{}, map[types.Object]bool{}
	handle := func(operands ...ast.Expr) {
		for _, e := range operands {
			if selector, ok := ast.Unparen(e).(*ast.SelectorExpr); ok {
				handled[s.Info.Uses[selector.Sel]] = true
			}
		}
	}
	for n := range gosource.Nodes[ast.Node](code...) {
		switch n := n.(type) {
		case *ast.Ident:
			used[s.Info.Uses[n]] = true
		case *ast.AssignStmt:
			handle(n.Lhs...)
		case *ast.BinaryExpr:
			handle(n.X, n.Y)
		}
	}
	return func(f *types.Var) bool { return s.Owns(f.Pkg()) && (used[f] || f.Embedded()) && !handled[f] }
}

// findNilField returns a wanted field of t, or of a wanted struct in it, whose zero value is nil and unusable. A nil
// slice is usable.
func findNilField(t types.Type, wanted func(*types.Var) bool) *types.Var {
	for _, f := range gotypes.Fields(t) {
		if !wanted(f) {
			continue
		}
		switch f.Type().Underlying().(type) {
		case *types.Map, *types.Pointer, *types.Interface, *types.Signature, *types.Chan:
			return f
		}
		if inner := findNilField(f.Type(), wanted); inner != nil {
			return inner
		}
	}
	return nil
}

// createsBase reports whether the constructor fn returns the machine's Base, which must be converted to Type.
func (m *Machine) createsBase(fn *types.Func) bool {
	return m.Base != nil && types.Identical(gotypes.WithoutPointer(m.source.concreteResult(fn)), m.Base)
}

// qualifiedName returns a name such as os.Create or bbolt.DB.Update.
func qualifiedName(fn *types.Func) string {
	name := fn.Name()
	if t := gotypes.Receiver(fn); t != nil {
		name = t.Obj().Name() + "." + name
	}
	return fn.Pkg().Name() + "." + name
}

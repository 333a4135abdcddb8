package raftfsm

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/gosource/effects"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// LooksLikeGetter is like IsGetter, but overlooks the writes that only package effects finds, such as those of a
// function that fills a cache. It also allows most calls of a library for metrics, and a local field in a map's key.
//
// This is the rule of release 0.7.0, whose clients call such methods. It must not become stricter, or an upgrade of
// unchanged source removes a query. Nor can every writer pass: a query Take would report a change that is discarded.
func (m *Machine) LooksLikeGetter(method *types.Func, isLocal func(types.Object) bool) bool {
	rule := readRule{isLocal: isLocal, readsMetric: isNamedLikeMetric, parts: partsWithoutKey}
	return m.returnsReplicated(method, rule) && !m.source.changesReceiver(method, map[*types.Func]bool{})
}

func isNamedLikeMetric(fn *types.Func) bool {
	path := fn.Pkg().Path()
	describesProcess := path == "expvar" || path == "runtime" || strings.HasSuffix(path, "metrics")
	return describesProcess && fn.Signature().Results().Len() > 0
}

func partsWithoutKey(t types.Type) []types.Type {
	if m, ok := t.Underlying().(*types.Map); ok {
		return []types.Type{m.Elem()}
	}
	return gotypes.Parts(t)
}

// changesReceiver reports whether a method visibly changes data that its receiver refers to.
func (s *Source) changesReceiver(method *types.Func, seen map[*types.Func]bool) bool {
	method = method.Origin()
	decl := s.FuncDecl(method)
	if decl == nil {
		receiver := method.Signature().Recv().Type()
		mayChange := gotypes.Is[*types.Pointer](receiver) || types.IsInterface(receiver)
		return mayChange && effects.IsCommandName(method.Name())
	}
	if seen[method] {
		return false
	}
	seen[method] = true

	w := &writeFinder{Source: s, shared: map[types.Object]bool{method.Signature().Recv(): true}, seen: seen}
	for n := range ast.Preorder(decl.Body) {
		if w.changes(n) {
			return true
		}
	}
	return false
}

// writeFinder reads the body of one method, in order.
type writeFinder struct {
	*Source
	// shared has the receiver, and the variables that refer to its data.
	shared map[types.Object]bool
	seen   map[*types.Func]bool
}

func (w *writeFinder) changes(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.AssignStmt:
		for i, value := range n.Rhs {
			w.bind(n.Lhs[i], value)
		}
		return slices.ContainsFunc(n.Lhs, w.isSharedPart)
	case *ast.RangeStmt:
		w.bind(n.Value, n.X)
	case *ast.IncDecStmt:
		return w.isSharedPart(n.X)
	case *ast.CallExpr:
		return w.callChanges(n)
	}
	return false
}

func (w *writeFinder) callChanges(call *ast.CallExpr) bool {
	// Release 0.7.0 does not resolve these two forms of a callee, so it offers a method that writes through them.
	if _, isParenthesized := call.Fun.(*ast.ParenExpr); isParenthesized {
		return false
	}
	if _, hasTypeArguments := call.Fun.(*ast.IndexListExpr); hasTypeArguments {
		return false
	}

	fn := w.Callee(call)
	switch name := types.ExprString(call.Fun); {
	case fn != nil && fn.Signature().Recv() != nil:
		return w.isShared(call.Fun) && w.changesReceiver(fn, w.seen)
	case name == "delete" || name == "clear" || fn != nil && effects.IsCommandName(fn.Name()): // such as heap.Pop
		return len(call.Args) > 0 && w.isShared(call.Args[0])
	}
	return false
}

// bind notes that a variable gets a value.
func (w *writeFinder) bind(variable, value ast.Expr) {
	id, ok := variable.(*ast.Ident)
	if !ok || w.Info.ObjectOf(id) == nil || !w.isShared(value) {
		return
	}
	switch o := w.Info.ObjectOf(id); o.Type().Underlying().(type) {
	case *types.Pointer, *types.Map, *types.Slice, *types.Interface:
		w.shared[o] = true
	}
}

// isSharedPart reports whether an assignment to e changes the receiver's data.
func (w *writeFinder) isSharedPart(e ast.Expr) bool {
	_, isVariable := e.(*ast.Ident)
	return !isVariable && w.isShared(e)
}

// isShared reports whether an expression such as v.f[i].get() begins with a shared variable.
func (w *writeFinder) isShared(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return w.shared[w.Info.Uses[e]]
	case *ast.SelectorExpr:
		return w.isShared(e.X)
	case *ast.IndexExpr:
		return w.isShared(e.X)
	case *ast.StarExpr:
		return w.isShared(e.X)
	case *ast.UnaryExpr:
		return w.isShared(e.X)
	case *ast.TypeAssertExpr:
		return w.isShared(e.X)
	case *ast.CallExpr:
		return w.isShared(e.Fun)
	}
	return false
}

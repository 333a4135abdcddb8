package raftfsm

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// commandName matches the names of methods that change something, by convention.
var commandName = regexp.MustCompile(`^(Add|Apply|Clear|Close|Commit|CompareAnd|Create|Dec|Delete|Inc|Insert|LoadAnd|` +
	`LoadOr|Move|Open|Pop|Push|Put|Remove|ReplaceOr|Reset|Restore|Set|Snapshot|Start|Stop|Store|Swap|Update|Wait|` +
	`Write)([A-Z0-9]|$)`)

// IsGetter reports whether a method of the machine or its Base only returns replicated state. isLocal reports whether a
// field, a package variable or a library's function belongs to one replica.
//
// In doubt a method is none: twins compare the fields themselves, and a reply that differs is a violation.
func (m *Machine) IsGetter(method *types.Func, isLocal func(types.Object) bool) bool {
	s := m.source
	results, _ := gotypes.Results(method)
	isForDisplay := slices.Contains([]string{"String", "GoString", "Error"}, method.Name()) // it may print addresses
	if len(results) == 0 || isForDisplay || s.FuncDecl(method) == nil || commandName.MatchString(method.Name()) {
		return false
	}

	for _, o := range s.Uses(s.reachWith(s.Reach(m.Constructor), method)...) {
		if m.describesReplica(o) || isLocal(o) {
			return false
		}
	}
	for _, t := range results {
		if holdsField(t, isLocal, map[types.Type]bool{}) {
			return false
		}
	}
	return !s.changesReceiver(method, map[*types.Func]bool{})
}

// holdsField reports whether a value of t may contain a wanted field.
func holdsField(t types.Type, wanted func(types.Object) bool, seen map[types.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true

	switch u := t.Underlying().(type) {
	case *types.Struct:
		for f := range u.Fields() {
			if wanted(f) || holdsField(f.Type(), wanted, seen) {
				return true
			}
		}
	case interface{ Elem() types.Type }:
		return holdsField(u.Elem(), wanted, seen)
	}
	return false
}

// replicaLibrary matches the import paths of libraries whose results describe one process.
var replicaLibrary = regexp.MustCompile(`^(expvar|runtime)$|metrics$`)

// describesReplica reports whether o is local without a directive: a channel, or a function of raft or for metrics.
func (m *Machine) describesReplica(o types.Object) bool {
	switch o := o.(type) {
	case *types.Var:
		return gotypes.Is[*types.Chan](o.Type()) && o.IsField()
	case *types.Func:
		isImported := o.Pkg() != nil && o.Pkg() != m.source.Root.Types
		return isImported && (o.Pkg() == m.log.Obj().Pkg() ||
			replicaLibrary.MatchString(o.Pkg().Path()) && o.Signature().Results().Len() > 0)
	}
	return false
}

// changesReceiver reports whether a method visibly changes data that its receiver refers to.
func (s *Source) changesReceiver(method *types.Func, seen map[*types.Func]bool) bool {
	method = method.Origin()
	decl := s.FuncDecl(method)
	if decl == nil {
		receiver := method.Signature().Recv().Type()
		return (gotypes.IsPointer(receiver) || types.IsInterface(receiver)) && commandName.MatchString(method.Name())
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
	fn := w.Callee(call)
	switch name := types.ExprString(call.Fun); {
	case fn != nil && fn.Signature().Recv() != nil:
		return w.isShared(call.Fun) && w.changesReceiver(fn, w.seen)
	case name == "delete" || name == "clear" || fn != nil && commandName.MatchString(fn.Name()): // such as heap.Pop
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

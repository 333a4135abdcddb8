package raftfsm

import (
	"go/ast"
	"go/types"
)

// A switch on the machine's own state or configuration is no dispatch. So the search for one tracks the variables that
// depend on the entry. It errs towards too many.

func (d *dispatchFinder) dependsOnEntry(n ast.Node) bool {
	for _, o := range d.Uses(n) {
		if d.fromEntry[o] {
			return true
		}
	}
	return false
}

// markVariables records that all variables in n depend on the entry.
func (d *dispatchFinder) markVariables(n ast.Node) {
	for part := range ast.Preorder(n) {
		if id, ok := part.(*ast.Ident); ok {
			d.mark(id)
		}
	}
}

// mark records that a local variable depends on the entry, if e is that variable, its address or a part of it.
func (d *dispatchFinder) mark(e ast.Expr) {
	switch e := e.(type) {
	case *ast.UnaryExpr:
		d.mark(e.X)
	case *ast.SliceExpr:
		d.mark(e.X)
	case *ast.SelectorExpr:
		d.mark(e.X)
	case *ast.Ident:
		if v, ok := d.Info.ObjectOf(e).(*types.Var); ok && (v.Kind() == types.LocalVar || v.Kind() == types.ParamVar) {
			d.fromEntry[v] = true
		}
	}
}

// propagate marks the variables in code that get a value from a marked one.
func (d *dispatchFinder) propagate(code ast.Node) {
	flow := func(from ast.Node, to ...ast.Expr) {
		if d.dependsOnEntry(from) {
			for _, e := range to {
				d.mark(e)
			}
		}
	}

	for n := range ast.Preorder(code) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			flow(n, n.Lhs...)
		case *ast.RangeStmt:
			flow(n.X, n.Key, n.Value)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				flow(n, name)
			}
		case *ast.CallExpr: // a decoder fills its receiver or an argument
			flow(n, append([]ast.Expr{n.Fun}, n.Args...)...)
		case *ast.FuncLit:
			d.markVariables(n.Type.Params)
		}
	}
}

// enter returns the user's functions to which call passes a part of the entry, unless they were visited before. It
// marks their parameters.
func (d *dispatchFinder) enter(call *ast.CallExpr) (callees []*ast.FuncDecl) {
	if !d.dependsOnEntry(call) {
		return nil
	}

	for _, decl := range d.calleesOf(call) {
		if d.seen[decl] {
			continue
		}
		d.seen[decl] = true
		callees = append(callees, decl)

		d.markVariables(decl.Type.Params)
		if decl.Recv != nil && d.dependsOnEntry(call.Fun) {
			for _, name := range decl.Recv.List[0].Names {
				d.fromEntry[d.Info.Defs[name]] = true
			}
		}
	}
	return callees
}

// calleesOf returns the user's functions that call may run.
func (s *Source) calleesOf(call *ast.CallExpr) []*ast.FuncDecl {
	switch fn := s.namedFunction(call.Fun); {
	case fn == nil:
	case isAbstract(fn):
		return s.implementations(fn)
	case s.declarationOf(fn) != nil:
		return []*ast.FuncDecl{s.declarationOf(fn)}
	}
	return nil
}

// namedFunction returns the function or method that n names, or nil.
func (s *Source) namedFunction(n ast.Node) *types.Func {
	switch n := n.(type) {
	case *ast.IndexExpr:
		return s.namedFunction(n.X)
	case *ast.SelectorExpr:
		return s.namedFunction(n.Sel)
	case *ast.Ident:
		fn, _ := s.Info.Uses[n].(*types.Func)
		return fn
	}
	return nil
}

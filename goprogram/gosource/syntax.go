package gosource

import (
	"go/ast"
	"go/token"
	"go/types"
	"iter"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Nodes returns the nodes of the type N in code, in preorder.
func Nodes[N, Root ast.Node](code ...Root) iter.Seq[N] {
	return func(yield func(N) bool) {
		for _, root := range code {
			for n := range ast.Preorder(root) {
				if wanted, ok := n.(N); ok && !yield(wanted) {
					return
				}
			}
		}
	}
}

// First returns the first wanted node of the type N in code, or nil.
func First[N ast.Node](code ast.Node, wanted func(N) bool) (none N) {
	for n := range Nodes[N](code) {
		if wanted(n) {
			return n
		}
	}
	return none
}

// Uses returns the identifiers in code that refer to an object, each with that object.
func (c *Code) Uses(code ...ast.Node) iter.Seq2[*ast.Ident, types.Object] {
	return func(yield func(*ast.Ident, types.Object) bool) {
		for id := range Nodes[*ast.Ident](code...) {
			if o := c.Info.Uses[id]; o != nil && !yield(id, o) {
				return
			}
		}
	}
}

// Has reports whether pos lies in n.
func Has(n ast.Node, pos token.Pos) bool { return n.Pos() <= pos && pos < n.End() }

// NameOf returns the f in an expression such as f, x.f, x.f[i] or x.f[K, V], and nil for any other node.
func NameOf(n ast.Node) *ast.Ident {
	switch n := n.(type) {
	case *ast.Ident:
		return n
	case *ast.SelectorExpr:
		return n.Sel
	case *ast.ParenExpr:
		return NameOf(n.X)
	case *ast.IndexExpr:
		return NameOf(n.X)
	case *ast.IndexListExpr:
		return NameOf(n.X)
	}
	return nil
}

// FuncOf returns the function or method that n names, or nil. The method of a generic type keeps its type arguments,
// which typeutil.Callee would remove.
func (c *Code) FuncOf(n ast.Node) *types.Func {
	fn, _ := c.Info.Uses[NameOf(n)].(*types.Func)
	return fn
}

// Callee returns the function or method that e calls by its name. It returns nil if e is no such call.
func (c *Code) Callee(e ast.Expr) *types.Func {
	if call, ok := ast.Unparen(e).(*ast.CallExpr); ok {
		return c.FuncOf(call.Fun)
	}
	return nil
}

// CalleeName returns the full name of the function, method or builtin that a call names, or "".
func (c *Code) CalleeName(call *ast.CallExpr) string {
	switch callee := c.Info.Uses[NameOf(call.Fun)].(type) {
	case *types.Builtin:
		return callee.Name()
	case *types.Func:
		return callee.FullName()
	}
	return ""
}

// FieldValues returns the fields to which a struct literal gives a value, each with that value. It returns none for the
// literal of a map, slice or array.
func (c *Code) FieldValues(literal *ast.CompositeLit) iter.Seq2[*types.Var, ast.Expr] {
	return func(yield func(*types.Var, ast.Expr) bool) {
		s, isStruct := gotypes.WithoutPointer(c.Info.TypeOf(literal)).Underlying().(*types.Struct)
		for i, more := 0, isStruct; more && i < len(literal.Elts); i++ {
			if pair, isKeyed := literal.Elts[i].(*ast.KeyValueExpr); isKeyed {
				more = yield(c.Info.Uses[NameOf(pair.Key)].(*types.Var), pair.Value)
			} else {
				more = yield(s.Field(i), literal.Elts[i])
			}
		}
	}
}

// Container returns the x in an expression such as x[i], x[i:j] or *x, at any depth, or else e without parentheses.
func Container(e ast.Expr) ast.Expr {
	switch e := ast.Unparen(e).(type) {
	case *ast.IndexExpr:
		return Container(e.X)
	case *ast.SliceExpr:
		return Container(e.X)
	case *ast.StarExpr:
		return Container(e.X)
	default:
		return e
	}
}

// VariableOf returns the variable at the root of an expression such as v.f[i], or nil. whole reports that e is that
// variable itself.
func (c *Code) VariableOf(e ast.Expr) (id *ast.Ident, whole bool) {
	container := Container(e)
	if field, ok := container.(*ast.SelectorExpr); ok && c.Info.Selections[field] != nil {
		id, _ = c.VariableOf(field.X)
		return id, false
	}
	id = NameOf(container) // it may be qualified by a package
	return id, id != nil && container == ast.Unparen(e)
}

// Sides returns the targets and the values of an assignment or a ValueSpec, and nil for any other node.
func Sides(n ast.Node) (targets, values []ast.Expr) {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs, n.Rhs
	case *ast.ValueSpec:
		for _, name := range n.Names {
			targets = append(targets, name)
		}
		return targets, n.Values
	}
	return nil, nil
}

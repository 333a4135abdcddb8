package gosource

import (
	"go/ast"
	"slices"
)

// Writes calls found for each variable that the code below n assigns to, deletes from or clears. whole is false if only
// a field or element of the variable is written.
func (c *Code) Writes(n ast.Node, found func(id *ast.Ident, whole bool)) {
	ast.Inspect(n, func(n ast.Node) bool {
		var targets []ast.Expr
		switch n := n.(type) {
		case *ast.AssignStmt:
			targets = n.Lhs
		case *ast.IncDecStmt:
			targets = []ast.Expr{n.X}
		case *ast.CallExpr:
			if id, ok := ast.Unparen(n.Fun).(*ast.Ident); ok && c.Info.Types[id].IsBuiltin() &&
				slices.Contains([]string{"delete", "clear", "copy"}, id.Name) {
				targets = []ast.Expr{&ast.IndexExpr{X: n.Args[0]}}
			}
		}
		for _, target := range targets {
			if id, whole := c.VariableOf(target); id != nil {
				found(id, whole)
			}
		}
		return true
	})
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

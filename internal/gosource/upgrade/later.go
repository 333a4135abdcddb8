package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// laterValues describes the values that calls and migrations make. Unlike those of New, an upgrade cannot make them
// again. A copy of one of New's, such as the clone of a tree, is as good as the original.
type laterValues struct {
	*Source
	// assigned has the fields that get a value other than nil or a package variable.
	assigned map[*types.Var]bool
	// functions has the types of the function values, except those that are only passed to a library.
	functions []*types.Signature
	// constructed has the types that the functions of libraries return.
	constructed map[*types.TypeName]bool
}

func (d *digester) findLaterValues(p Program) *laterValues {
	var roots []ast.Node
	for _, method := range p.Methods {
		roots = append(roots, d.declarationsOf(method)...)
	}
	for _, m := range p.Directives.migrations {
		roots = append(roots, d.declarationsOf(m.Method)...)
	}

	v := &laterValues{Source: d.Source, assigned: map[*types.Var]bool{}, constructed: map[*types.TypeName]bool{}}
	for _, decl := range d.closure(roots...) {
		if _, isFunction := decl.(*ast.FuncDecl); isFunction {
			v.add(decl)
		}
	}
	return v
}

func (v *laterValues) add(function ast.Node) {
	passed := map[ast.Node]bool{}
	for n := range ast.Preorder(function) {
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i, target := range n.Lhs {
				if selector, ok := target.(*ast.SelectorExpr); ok {
					v.assign(selector.Sel, n.Rhs[min(i, len(n.Rhs)-1)])
				}
			}
		case *ast.CompositeLit:
			v.addLiteral(n)
		case *ast.CallExpr:
			passed[gosource.NameOf(n.Fun)] = true
			if fn := v.Callee(n); fn != nil && !v.Owns(fn.Pkg()) {
				v.addResults(fn)
				for _, arg := range n.Args {
					passed[arg] = true
					passed[gosource.NameOf(arg)] = true
				}
			}
		case *ast.Ident, *ast.FuncLit:
			signature, ok := v.Info.TypeOf(n.(ast.Expr)).(*types.Signature)
			if ok && !passed[n] && v.isFunctionValue(n) {
				v.functions = append(v.functions, signature)
			}
		}
	}
}

func (v *laterValues) assign(name *ast.Ident, value ast.Expr) {
	field, isField := v.Info.Uses[name].(*types.Var)
	if isField && !v.isKept(value) {
		v.assigned[field.Origin()] = true
	}
}

// addLiteral notes the fields of a struct literal that are interfaces. The others are judged by their types.
func (v *laterValues) addLiteral(literal *ast.CompositeLit) {
	for field, value := range v.FieldValues(literal) {
		if types.IsInterface(field.Type()) && !v.isKept(value) {
			v.assigned[field.Origin()] = true
		}
	}
}

// isKept reports whether e is nil or a package variable, whose value an upgrade finds again.
func (v *laterValues) isKept(e ast.Expr) bool {
	if _, isIndexed := ast.Unparen(e).(*ast.IndexExpr); isIndexed {
		return false
	}
	return v.Info.Types[e].IsNil() || gotypes.IsPackageVariable(v.Info.Uses[gosource.NameOf(e)])
}

// addResults notes the results of a library's function. A method usually returns a copy or a part of its receiver.
func (v *laterValues) addResults(fn *types.Func) {
	if fn.Signature().Recv() != nil {
		return
	}
	for result := range fn.Signature().Results().Variables() {
		if signature, ok := result.Type().Underlying().(*types.Signature); ok {
			v.functions = append(v.functions, signature)
		} else if named, ok := gotypes.WithoutPointer(result.Type()).(*types.Named); ok {
			v.constructed[named.Obj()] = true
		}
	}
}

// makes reports whether one of the function values may have the type t.
func (v *laterValues) makes(t *types.Signature) bool {
	return slices.ContainsFunc(v.functions, func(made *types.Signature) bool {
		sameCounts := made.Params().Len() == t.Params().Len() && made.Results().Len() == t.Results().Len()
		return types.Identical(made, t) || sameCounts && hasTypeParameter(made)
	})
}

// hasTypeParameter reports whether the type of a parameter is, points to or is instantiated with a type parameter.
func hasTypeParameter(signature *types.Signature) bool {
	var isGeneric func(t types.Type) bool
	isGeneric = func(t types.Type) bool {
		switch t := gotypes.WithoutPointer(t).(type) {
		case *types.TypeParam:
			return true
		case *types.Named:
			return slices.ContainsFunc(slices.Collect(t.TypeArgs().Types()), isGeneric)
		}
		return false
	}
	return slices.ContainsFunc(slices.Collect(signature.Params().Variables()), func(p *types.Var) bool {
		return isGeneric(p.Type())
	})
}

package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// laterValues describes the values that calls and migrations make. Unlike those of New, an upgrade cannot make them
// again. A copy of one of New's, such as the clone of a tree, is as good as the original.
type laterValues struct {
	*Source
	// assigned has the fields that get a value other than nil or a package variable.
	assigned map[*types.Var]bool
	// functions has the types of the function values, except those that are only passed to a library, and those that
	// are saved by their names.
	functions []*types.Signature
	// constructions has the calls of libraries' functions, once for each result of a named type.
	constructions []construction
}

// construction is a call of a library's function that returns a value of a named type, or a pointer to one.
type construction struct {
	result *types.Named
	// given has the types of the named functions among the arguments.
	given []types.Type
}

// laterRoots returns the declarations of the methods and migrations.
func (d *digester) laterRoots(p Program) (roots []ast.Node) {
	for _, method := range p.Methods {
		roots = append(roots, d.declarationsOf(method)...)
	}
	for _, m := range p.Directives.migrations {
		roots = append(roots, d.declarationsOf(m.Method)...)
	}
	return roots
}

func (d *digester) findLaterValues(p Program) *laterValues {
	v := &laterValues{Source: d.Source, assigned: map[*types.Var]bool{}}
	for _, decl := range d.closure(d.laterRoots(p)...) {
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
				v.addResults(fn, n)
				for _, arg := range n.Args {
					passed[arg] = true
					passed[gosource.NameOf(arg)] = true
				}
			}
		case *ast.Ident, *ast.FuncLit:
			signature, ok := v.Info.TypeOf(n.(ast.Expr)).(*types.Signature)
			if !ok || passed[n] || !v.isFunctionValue(n) {
				continue
			}
			id, _ := n.(*ast.Ident)
			if _, isNamed := v.namedFunction(id); !isNamed {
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

// addResults notes the results of a call of a library's function. A method usually returns a copy or a part of its
// receiver.
func (v *laterValues) addResults(fn *types.Func, call *ast.CallExpr) {
	called, isFunction := v.Info.TypeOf(call.Fun).(*types.Signature) // it has the type arguments
	if fn.Signature().Recv() != nil || !isFunction {
		return
	}
	for result := range called.Results().Variables() {
		if signature, ok := result.Type().Underlying().(*types.Signature); ok {
			v.functions = append(v.functions, signature)
		} else if named, ok := gotypes.WithoutPointer(result.Type()).(*types.Named); ok {
			v.constructions = append(v.constructions, construction{result: named, given: v.namedArguments(call)})
		}
	}
}

// constructionsOf returns the calls that may return a t. A call in generic code may return any instance.
func (v *laterValues) constructionsOf(t *types.Named) (calls []construction) {
	for _, c := range v.constructions {
		if types.Identical(c.result, t) || (c.result.Obj() == t.Obj() && gotypes.IsGeneric(c.result)) {
			calls = append(calls, c)
		}
	}
	return calls
}

// givesNamed reports whether each of the calls passes a named function of the type t. There must be a call.
func givesNamed(calls []construction, t *types.Signature) bool {
	isSame := func(given types.Type) bool { return types.Identical(given, t) }
	return calls != nil && !slices.ContainsFunc(calls, func(c construction) bool {
		return !slices.ContainsFunc(c.given, isSame)
	})
}

// makes reports whether one of the function values may have the type t.
func (v *laterValues) makes(t *types.Signature) bool {
	return slices.ContainsFunc(v.functions, func(made *types.Signature) bool {
		sameCounts := made.Params().Len() == t.Params().Len() && made.Results().Len() == t.Results().Len()
		return types.Identical(made, t) || (sameCounts && hasTypeParameter(made))
	})
}

// hasTypeParameter reports whether a parameter has a type such as T, *T or List[T]. Other unnamed types do not count:
// with an iterator's func(T) bool, every function of one parameter would match the iterator.
func hasTypeParameter(signature *types.Signature) bool {
	return slices.ContainsFunc(slices.Collect(signature.Params().Variables()), func(p *types.Var) bool {
		switch t := gotypes.WithoutPointer(p.Type()).(type) {
		case *types.TypeParam, *types.Named:
			return gotypes.IsGeneric(t)
		}
		return false
	})
}

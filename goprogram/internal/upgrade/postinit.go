package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// postInitValues describes the values that methods and migrations may create. state.go needs it to judge a field that
// cannot be saved, such as a function. If New has created the value, an upgrade takes it from the new version's New. If
// a method has, the upgrade cannot create it again. A copy of a value from New, such as the clone of a tree, is as good
// as the original.
type postInitValues struct {
	*Source
	// assigned has the fields that are given a value other than nil or a package variable.
	assigned map[*types.Var]bool
	// functions has the types of the function values that are created. It omits the functions that are only passed to a
	// library, and the functions that are saved by their names.
	functions []*types.Signature
	// constructions has the calls of libraries' functions, once for each result of a named type.
	constructions []construction
}

// construction is a call of a library's function that returns a value of a named type, or a pointer to one, such as
// btree.NewG(32, less).
type construction struct {
	result *types.Named
	// namedArguments has the types of the arguments that are functions which an upgrade can save by their names.
	namedArguments []types.Type
}

// postInitRoots returns the declarations of the methods and migrations.
func (d *digester) postInitRoots(p Program) (roots []ast.Node) {
	for _, method := range p.Methods {
		roots = append(roots, d.declarationsOf(method)...)
	}
	for _, m := range p.Directives.migrations {
		roots = append(roots, d.declarationsOf(m.Method)...)
	}
	return roots
}

// findPostInitValues analyzes all functions that the program's methods and migrations can reach.
func (d *digester) findPostInitValues(p Program) *postInitValues {
	v := &postInitValues{Source: d.Source, assigned: map[*types.Var]bool{}}
	for _, decl := range d.closure(d.postInitRoots(p)...) {
		if _, isFunction := decl.(*ast.FuncDecl); isFunction {
			v.add(decl)
		}
	}
	return v
}

// add notes the values that a function creates.
func (v *postInitValues) add(function ast.Node) {
	// passed has the functions that are only called, or passed to a library. Preorder visits a call before its
	// operands.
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

func (v *postInitValues) assign(name *ast.Ident, value ast.Expr) {
	field, isField := v.Info.Uses[name].(*types.Var)
	if isField && !v.isNilOrGlobal(value) {
		v.assigned[field.Origin()] = true
	}
}

// addLiteral notes the fields of interface type that a struct literal sets. Other fields are judged by their types.
func (v *postInitValues) addLiteral(literal *ast.CompositeLit) {
	for field, value := range v.FieldValues(literal) {
		if types.IsInterface(field.Type()) && !v.isNilOrGlobal(value) {
			v.assigned[field.Origin()] = true
		}
	}
}

// isNilOrGlobal reports whether e is nil or a package variable, whose value an upgrade finds again in the new version.
func (v *postInitValues) isNilOrGlobal(e ast.Expr) bool {
	if _, isIndexed := ast.Unparen(e).(*ast.IndexExpr); isIndexed {
		return false
	}
	return v.Info.Types[e].IsNil() || gotypes.IsPackageVariable(v.Info.Uses[gosource.NameOf(e)])
}

// addResults notes the results of a call of a library's function. It ignores methods, which usually return a copy or a
// part of their receiver.
func (v *postInitValues) addResults(fn *types.Func, call *ast.CallExpr) {
	called, isFunction := v.Info.TypeOf(call.Fun).(*types.Signature) // unlike fn, it is instantiated
	if fn.Signature().Recv() != nil || !isFunction {
		return
	}
	for result := range called.Results().Variables() {
		if signature, ok := result.Type().Underlying().(*types.Signature); ok {
			v.functions = append(v.functions, signature)
		} else if named, ok := gotypes.WithoutPointer(result.Type()).(*types.Named); ok {
			v.constructions = append(v.constructions,
				construction{result: named, namedArguments: v.namedArguments(call)})
		}
	}
}

// constructionsOf returns the calls that may return a t. A call in generic code may return any instance.
func (v *postInitValues) constructionsOf(t *types.Named) (calls []construction) {
	for _, c := range v.constructions {
		if types.Identical(c.result, t) || (c.result.Obj() == t.Obj() && gotypes.IsGeneric(c.result)) {
			calls = append(calls, c)
		}
	}
	return calls
}

// allPassNamed reports whether there are calls, and each of them passes a named function of the type t.
func allPassNamed(calls []construction, t *types.Signature) bool {
	isSame := func(argument types.Type) bool { return types.Identical(argument, t) }
	return calls != nil && !slices.ContainsFunc(calls, func(c construction) bool {
		return !slices.ContainsFunc(c.namedArguments, isSame)
	})
}

// mayCreate reports whether a method or migration may create a function value of the type t.
func (v *postInitValues) mayCreate(t *types.Signature) bool {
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

package fsmbuild

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// flow follows values through the variables, fields, parameters and results of a tree. It ignores the order of
// statements, and treats a field as one variable for all instances of its struct. It type-checks only the packages
// that a value may reach.
type flow struct {
	*tree
	// variables is keyed by position, since checking and importing a package give two objects for one variable.
	variables map[token.Position]*variable
	// from and to index the moves by their source and by their target.
	from, to map[holder][]move
	isAdded  map[*treePackage]bool
}

// variable is a variable, field, parameter or result that the user's code declares.
type variable struct {
	*types.Var
	// usedAs is the name by which other code reaches it: its own, or that of its function. A local variable has none.
	usedAs string
	// isLoaded is set once all of its moves are known.
	isLoaded bool
}

// holder is an expression or a variable. The zero holder is any other place, such as an element of a map.
type holder struct {
	expr ast.Expr
	// result is the position among the values of expr.
	result   int
	variable *variable
}

// move is an edge of the flow graph: a value is assigned, passed, returned or read from a variable.
type move struct {
	from, to holder
	// call is set for an argument or a result.
	call *ast.CallExpr
}

// value is a holder on a path through the moves.
type value struct {
	holder
	// calls is the top of the path's call stack, innermost first. It keeps apart two callers of one function.
	calls [3]*ast.CallExpr
}

func newFlow(t *tree) *flow {
	return &flow{tree: t, variables: map[token.Position]*variable{}, from: map[holder][]move{}, to: map[holder][]move{},
		isAdded: map[*treePackage]bool{}}
}

// sources returns the values that v may have come from, and targets those that it may become.
func (f *flow) sources(v value) (all []value) {
	f.load(v.variable)
	for _, m := range f.to[v.holder] {
		all = append(all, v.step(m.from, m.call, f.to[v.holder])...)
	}
	return all
}

func (f *flow) targets(v value) (all []value) {
	f.load(v.variable)
	for _, m := range f.from[v.holder] {
		all = append(all, v.step(m.to, m.call, f.from[v.holder])...)
	}
	return all
}

// step moves v to next, through call unless that is nil. moves has all the moves that v could take. A path must leave
// a function through the call by which it entered, so step returns nil for the function's other calls.
func (v value) step(next holder, call *ast.CallExpr, moves []move) []value {
	isEntered := func(m move) bool { return m.call != nil && m.call == v.calls[0] }
	switch {
	case call == nil:
	case v.variable == nil: // enters the function
		v.calls = [...]*ast.CallExpr{call, v.calls[0], v.calls[1]}
	case call == v.calls[0]: // leaves it
		v.calls = [...]*ast.CallExpr{v.calls[1], v.calls[2], nil}
	case slices.ContainsFunc(moves, isEntered):
		return nil
	}
	v.holder = next
	return []value{v}
}

// load adds the packages that may use a variable. v may be nil.
func (f *flow) load(v *variable) {
	if v == nil || v.isLoaded {
		return
	}
	v.isLoaded = true

	f.addPackage(f.packages[v.Pkg().Path()])
	if token.IsExported(v.usedAs) {
		for _, path := range slices.Sorted(maps.Keys(f.distances([]string{v.Pkg().Path()}))) {
			if p := f.packages[path]; f.toRaft[path] > 0 && p.hasText(v.usedAs) {
				f.addPackage(p)
			}
		}
	}
}

// holderOf returns the zero holder unless o is a variable of the user's.
func (f *flow) holderOf(o types.Object) holder {
	v, _ := o.(*types.Var)
	if v == nil || v.Pkg() == nil || f.packages[v.Pkg().Path()] == nil {
		return holder{}
	}

	at := f.in.Source.Fset.Position(v.Pos())
	if f.variables[at] == nil {
		f.variables[at] = &variable{Var: v}
		if v.IsField() || gotypes.IsPackageVariable(v) {
			f.variables[at].usedAs = v.Name()
		}
	}
	return holder{variable: f.variables[at]}
}

// named returns the variable in x or x.f, and the zero holder for any other expression.
func (f *flow) named(e ast.Expr) holder {
	switch e.(type) {
	case *ast.Ident, *ast.SelectorExpr:
		return f.holderOf(f.info.ObjectOf(gosource.NameOf(e)))
	}
	return holder{}
}

// typeOf returns an invalid type if that of e is unknown.
func (f *flow) typeOf(e ast.Expr) types.Type {
	if t := f.info.TypeOf(e); t != nil {
		return t
	}
	return types.Typ[types.Invalid]
}

func (f *flow) add(m move) {
	if m.from != (holder{}) {
		f.from[m.from] = append(f.from[m.from], m)
	}
	if m.to != (holder{}) {
		f.to[m.to] = append(f.to[m.to], m)
	}
}

func (f *flow) addPackage(p *treePackage) {
	if f.isAdded[p] {
		return
	}
	f.isAdded[p] = true
	f.check(p)
	for _, file := range f.parse(p) {
		f.addCode(file, nil)
	}
}

// addCode adds the moves in a file, or in the body of a function with these results.
func (f *flow) addCode(code ast.Node, results *types.Tuple) {
	ast.Inspect(code, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			f.addFunction(n.Name.Name, f.typeOf(n.Name), n.Body)
			return false
		case *ast.FuncLit:
			f.addFunction("", f.typeOf(n), n.Body)
			return false
		case *ast.ReturnStmt:
			for i := range results.Len() {
				f.assign(f.holderOf(results.At(i)), n.Results, i)
			}
		case *ast.AssignStmt, *ast.ValueSpec:
			targets, values := gosource.Sides(n)
			for i, target := range targets {
				f.assign(f.named(target), values, i)
			}
		case *ast.SendStmt:
			f.add(move{from: holder{expr: n.Value}})
		case ast.Expr:
			f.addExpression(n)
		}
		return true
	})
}

func (f *flow) addFunction(name string, t types.Type, body *ast.BlockStmt) {
	signature, _ := t.(*types.Signature)
	if signature == nil || body == nil {
		return
	}
	for _, tuple := range []*types.Tuple{signature.Params(), signature.Results()} {
		for v := range tuple.Variables() {
			f.holderOf(v).variable.usedAs = name
		}
	}
	f.addCode(body, signature.Results())
}

// assign adds the move of value i in a list, which may be one call with several results.
func (f *flow) assign(target holder, values []ast.Expr, i int) {
	if i < len(values) {
		f.add(move{from: holder{expr: values[i]}, to: target})
	} else if len(values) == 1 {
		f.add(move{from: holder{expr: values[0], result: i}, to: target})
	}
}

func (f *flow) addExpression(e ast.Expr) {
	var source holder
	switch e := e.(type) {
	case *ast.CallExpr:
		f.addCall(e)
	case *ast.CompositeLit:
		f.addLiteral(e)
	case *ast.ParenExpr:
		source.expr = e.X
	case *ast.StarExpr:
		source.expr = e.X
	case *ast.UnaryExpr:
		source.expr = e.X
	case *ast.TypeAssertExpr:
		source.expr = e.X
	default:
		source = f.named(e)
	}

	// Most variables are numbers and texts, which would only cost memory.
	if source != (holder{}) && !gotypes.IsBasicWith(f.typeOf(e), types.IsConstType) {
		f.add(move{from: source, to: holder{expr: e}})
	}
}

func (f *flow) addCall(call *ast.CallExpr) {
	if f.info.Types[call.Fun].IsType() {
		f.assign(holder{expr: call}, call.Args, 0)
		return
	}

	var params, results *types.Tuple
	if signature, ok := f.typeOf(call.Fun).Underlying().(*types.Signature); ok {
		params, results = signature.Params(), signature.Results()
	}
	for i, arg := range call.Args {
		m := move{from: holder{expr: arg}, call: call}
		if i < params.Len() {
			m.to = f.holderOf(params.At(i))
		}
		f.add(m)
	}
	for i := range results.Len() {
		f.add(move{from: f.holderOf(results.At(i)), to: holder{expr: call, result: i}, call: call})
	}
}

func (f *flow) addLiteral(literal *ast.CompositeLit) {
	fields := gotypes.Fields(gotypes.WithoutPointer(f.typeOf(literal)))
	wrapped := f.holderOf(f.wrappedField(f.typeOf(literal)))
	for i, element := range literal.Elts {
		m := move{from: holder{expr: element}}
		pair, hasKey := element.(*ast.KeyValueExpr)
		if hasKey {
			m.from.expr = pair.Value
		}

		if hasKey && fields != nil {
			m.to = f.named(pair.Key)
		} else if i < len(fields) {
			m.to = f.holderOf(fields[i])
		}
		f.add(m)
		if wrapped.variable != nil && m.to == wrapped && !f.info.Types[m.from.expr].IsNil() {
			f.add(move{from: m.from, to: holder{expr: literal}})
		}
	}
}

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

// flowGraph is a data-flow graph of the user's modules. owner.go uses it to find out which machine a raft.Raft or a
// raft.Config serves. It follows values through variables, fields, parameters and results. It ignores the order of
// statements, and treats a field as one variable for all instances of its struct. It is built lazily, and type-checks
// only the packages that a value may reach.
type flowGraph struct {
	*sourceTree
	// variables is keyed by position, since checking and importing a package give two objects for one variable.
	variables map[token.Position]*variable
	// outEdges has the edges that leave each node.
	outEdges map[flowNode][]edge
	// inEdges has the edges that enter each node.
	inEdges map[flowNode][]edge
	// isAdded has the packages whose edges are in the graph.
	isAdded map[*treePackage]bool
}

// variable is a variable, field, parameter or result that the user's code declares.
type variable struct {
	*types.Var
	// externalName is the identifier that other code must mention to reach the variable: its own name for a field or a
	// package variable, and its function's name for a parameter or result. It is "" for a local variable.
	externalName string
	// isLoaded is set once all of its edges are in the graph.
	isLoaded bool
}

// flowNode is an expression or a variable. The zero flowNode stands for any place that the graph does not follow, such
// as an element of a map.
type flowNode struct {
	expr ast.Expr
	// result selects one of the values of expr, if that is a call with several results.
	result   int
	variable *variable
}

// edge says that a value is assigned, passed, returned, or read from a variable.
type edge struct {
	from, to flowNode
	// call is the call, if the value is its argument or its result.
	call *ast.CallExpr
}

// pathNode is a node on a path through the graph, with the calls that the path has entered.
type pathNode struct {
	flowNode
	// calls is the top of the path's call stack, innermost first. It keeps apart two callers of one function.
	calls [3]*ast.CallExpr
}

func newFlowGraph(t *sourceTree) *flowGraph {
	return &flowGraph{sourceTree: t, variables: map[token.Position]*variable{},
		outEdges: map[flowNode][]edge{}, inEdges: map[flowNode][]edge{}, isAdded: map[*treePackage]bool{}}
}

// predecessors returns the nodes from which the value at v may have come.
func (f *flowGraph) predecessors(v pathNode) (all []pathNode) {
	f.load(v.variable)
	for _, m := range f.inEdges[v.flowNode] {
		all = append(all, v.step(m.from, m.call, f.inEdges[v.flowNode])...)
	}
	return all
}

// successors returns the nodes to which the value at v may go.
func (f *flowGraph) successors(v pathNode) (all []pathNode) {
	f.load(v.variable)
	for _, m := range f.outEdges[v.flowNode] {
		all = append(all, v.step(m.to, m.call, f.outEdges[v.flowNode])...)
	}
	return all
}

// step returns v after it has followed an edge to next. call is the edge's call, or nil, and edges has all the edges
// that v could follow. A path must leave a function through the call by which it entered, so step returns nil for the
// function's other calls.
func (v pathNode) step(next flowNode, call *ast.CallExpr, edges []edge) []pathNode {
	isEntered := func(m edge) bool { return m.call != nil && m.call == v.calls[0] }
	switch {
	case call == nil:
	case v.variable == nil: // the path enters the function
		v.calls = [...]*ast.CallExpr{call, v.calls[0], v.calls[1]}
	case call == v.calls[0]: // the path leaves the function
		v.calls = [...]*ast.CallExpr{v.calls[1], v.calls[2], nil}
	case slices.ContainsFunc(edges, isEntered):
		return nil
	}
	v.flowNode = next
	return []pathNode{v}
}

// load adds the packages that may use a variable: its own and, if it can be reached by an exported name, the importers
// that use raft and mention that name. v may be nil.
func (f *flowGraph) load(v *variable) {
	if v == nil || v.isLoaded {
		return
	}
	v.isLoaded = true

	f.addPackage(f.packages[v.Pkg().Path()])
	if token.IsExported(v.externalName) {
		for _, path := range slices.Sorted(maps.Keys(f.distances([]string{v.Pkg().Path()}))) {
			if p := f.packages[path]; f.raftDistance[path] > 0 && p.hasText(v.externalName) {
				f.addPackage(p)
			}
		}
	}
}

// nodeOf returns the node of o, or the zero flowNode unless o is a variable of the user's.
func (f *flowGraph) nodeOf(o types.Object) flowNode {
	v, _ := o.(*types.Var)
	if v == nil || v.Pkg() == nil || f.packages[v.Pkg().Path()] == nil {
		return flowNode{}
	}

	at := f.in.Source.Fset.Position(v.Pos())
	if f.variables[at] == nil {
		f.variables[at] = &variable{Var: v}
		if v.IsField() || gotypes.IsPackageVariable(v) {
			f.variables[at].externalName = v.Name()
		}
	}
	return flowNode{variable: f.variables[at]}
}

// variableNode returns the node of the variable in x or of the field in x.f, and the zero flowNode for any other
// expression.
func (f *flowGraph) variableNode(e ast.Expr) flowNode {
	switch e.(type) {
	case *ast.Ident, *ast.SelectorExpr:
		return f.nodeOf(f.info.ObjectOf(gosource.NameOf(e)))
	}
	return flowNode{}
}

// typeOf returns an invalid type if that of e is unknown.
func (f *flowGraph) typeOf(e ast.Expr) types.Type {
	if t := f.info.TypeOf(e); t != nil {
		return t
	}
	return types.Typ[types.Invalid]
}

func (f *flowGraph) add(m edge) {
	if m.from != (flowNode{}) {
		f.outEdges[m.from] = append(f.outEdges[m.from], m)
	}
	if m.to != (flowNode{}) {
		f.inEdges[m.to] = append(f.inEdges[m.to], m)
	}
}

// addPackage type-checks a package and adds its edges, unless that has been done.
func (f *flowGraph) addPackage(p *treePackage) {
	if f.isAdded[p] {
		return
	}
	f.isAdded[p] = true
	f.check(p)
	for _, file := range f.parse(p) {
		f.addCode(file, nil)
	}
}

// addCode adds the edges in a file, or in the body of a function with the given results.
func (f *flowGraph) addCode(code ast.Node, results *types.Tuple) {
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
				f.assign(f.nodeOf(results.At(i)), n.Results, i)
			}
		case *ast.AssignStmt, *ast.ValueSpec:
			targets, values := gosource.Sides(n)
			for i, target := range targets {
				f.assign(f.variableNode(target), values, i)
			}
		case *ast.SendStmt:
			f.add(edge{from: flowNode{expr: n.Value}})
		case ast.Expr:
			f.addExpression(n)
		}
		return true
	})
}

func (f *flowGraph) addFunction(name string, t types.Type, body *ast.BlockStmt) {
	signature, _ := t.(*types.Signature)
	if signature == nil || body == nil {
		return
	}
	for _, tuple := range []*types.Tuple{signature.Params(), signature.Results()} {
		for v := range tuple.Variables() {
			f.nodeOf(v).variable.externalName = name
		}
	}
	f.addCode(body, signature.Results())
}

// assign adds the edge from the i-th of the values to target. values may be a single call with several results.
func (f *flowGraph) assign(target flowNode, values []ast.Expr, i int) {
	if i < len(values) {
		f.add(edge{from: flowNode{expr: values[i]}, to: target})
	} else if len(values) == 1 {
		f.add(edge{from: flowNode{expr: values[0], result: i}, to: target})
	}
}

// addExpression adds the edges into e. Taking an address, dereferencing and asserting a type all keep the value.
func (f *flowGraph) addExpression(e ast.Expr) {
	var source flowNode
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
		source = f.variableNode(e)
	}

	// Most variables are numbers and texts, which would only cost memory.
	if source != (flowNode{}) && !gotypes.IsBasicWith(f.typeOf(e), types.IsConstType) {
		f.add(edge{from: source, to: flowNode{expr: e}})
	}
}

// addCall adds the edges from a call's arguments to the callee's parameters, and from its results to the call. A
// conversion keeps its operand's value.
func (f *flowGraph) addCall(call *ast.CallExpr) {
	if f.info.Types[call.Fun].IsType() {
		f.assign(flowNode{expr: call}, call.Args, 0)
		return
	}

	var params, results *types.Tuple
	if signature, ok := f.typeOf(call.Fun).Underlying().(*types.Signature); ok {
		params, results = signature.Params(), signature.Results()
	}
	for i, arg := range call.Args {
		m := edge{from: flowNode{expr: arg}, call: call}
		if i < params.Len() {
			m.to = f.nodeOf(params.At(i))
		}
		f.add(m)
	}
	for i := range results.Len() {
		f.add(edge{from: f.nodeOf(results.At(i)), to: flowNode{expr: call, result: i}, call: call})
	}
}

// addLiteral adds the edges from a literal's elements to its struct's fields.
func (f *flowGraph) addLiteral(literal *ast.CompositeLit) {
	fields := gotypes.Fields(gotypes.WithoutPointer(f.typeOf(literal)))
	wrapped := f.nodeOf(f.wrappedField(f.typeOf(literal)))
	for i, element := range literal.Elts {
		m := edge{from: flowNode{expr: element}}
		pair, hasKey := element.(*ast.KeyValueExpr)
		if hasKey {
			m.from.expr = pair.Value
		}

		if hasKey && fields != nil {
			m.to = f.variableNode(pair.Key)
		} else if i < len(fields) {
			m.to = f.nodeOf(fields[i])
		}
		f.add(m)

		// The literal of a wrapper stands for the machine that it wraps.
		if wrapped.variable != nil && m.to == wrapped && !f.info.Types[m.from.expr].IsNil() {
			f.add(edge{from: m.from, to: flowNode{expr: literal}})
		}
	}
}

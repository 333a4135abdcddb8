package raftfsm

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// A switch on the machine's own state or configuration is no dispatch on the kind of command. So a dispatchFinder runs
// a simple taint analysis, whose source is the entry. It is conservative: it may taint too many variables.

// dependsOnEntry reports whether n uses a tainted variable.
func (d *dispatchFinder) dependsOnEntry(n ast.Node) bool {
	for _, o := range d.Uses(n) {
		if d.tainted[o] {
			return true
		}
	}
	return false
}

// taintAll taints all variables in n, such as a list of parameters.
func (d *dispatchFinder) taintAll(n ast.Node) {
	for id := range gosource.Nodes[*ast.Ident](n) {
		d.taint(id)
	}
}

// taint taints a local variable or a parameter, if e is that variable, its address or a part of it.
func (d *dispatchFinder) taint(e ast.Expr) {
	switch e := e.(type) {
	case *ast.UnaryExpr:
		d.taint(e.X)
	case *ast.SliceExpr:
		d.taint(e.X)
	case *ast.SelectorExpr:
		d.taint(e.X)
	case *ast.Ident:
		if v, ok := d.Info.ObjectOf(e).(*types.Var); ok && (v.Kind() == types.LocalVar || v.Kind() == types.ParamVar) {
			d.tainted[v] = true
		}
	}
}

// propagate taints the variables in code that get a value from a tainted one. It makes one pass, in source order.
func (d *dispatchFinder) propagate(code ast.Node) {
	flow := func(from ast.Node, to ...ast.Expr) {
		if d.dependsOnEntry(from) {
			for _, e := range to {
				d.taint(e)
			}
		}
	}

	for n := range ast.Preorder(code) {
		switch n := n.(type) {
		case *ast.AssignStmt, *ast.ValueSpec:
			targets, _ := gosource.Sides(n)
			flow(n, targets...)
		case *ast.RangeStmt:
			flow(n.X, n.Key, n.Value)
		case *ast.CallExpr: // a decoder fills its receiver or an argument
			flow(n, append([]ast.Expr{n.Fun}, n.Args...)...)
		case *ast.FuncLit: // its callers are unknown
			d.taintAll(n.Type.Params)
		}
	}
}

// generatedReader matches the generated functions that decode, check or select a command's fields. Their switches look
// like a dispatch, and only the name tells their purpose. A wrong match errs towards a machine without kinds.
var generatedReader = regexp.MustCompile(`(?i)decode|unmarshal|parse|valid|^(get|find|lookup|check|has|is|new|must)`)

// msgpDecoders are the decoders that tinylib/msgp generates. IsGenerated misses them, since their files have the
// comment "Code generated" after the package clause.
var msgpDecoders = []string{"UnmarshalMsg", "DecodeMsg"}

// enterCallees returns the user's functions to which call passes a part of the entry, unless they were entered before.
// It taints their parameters.
func (d *dispatchFinder) enterCallees(call *ast.CallExpr) (callees []*ast.FuncDecl) {
	if !d.dependsOnEntry(call) {
		return nil
	}

	for _, decl := range d.calleesOf(call) {
		// A generated decoder switches on the fields of a command, not on its kind.
		name := decl.Name.Name
		isDecoder := generatedReader.MatchString(name) && d.IsGenerated(decl.Pos()) || slices.Contains(msgpDecoders, name)
		if d.seen[decl] || isDecoder {
			continue
		}
		d.seen[decl] = true
		callees = append(callees, decl)

		params := d.Info.Defs[decl.Name].(*types.Func).Signature().Params()
		for i := 0; i < params.Len() && params.Len() == len(call.Args); i++ {
			d.arguments[params.At(i)] = call.Args[i]
		}

		// The receiver is tainted if it is the command, but not if it is a store that the command has only selected.
		d.taintAll(decl.Type.Params)
		if decl.Recv != nil && d.dependsOnEntry(call.Fun) && !d.callsStore(call.Fun) {
			for _, name := range decl.Recv.List[0].Names {
				d.tainted[d.Info.Defs[name]] = true
			}
		}
	}
	return callees
}

// calleesOf returns the user's functions that call may run.
func (s *Source) calleesOf(call *ast.CallExpr) []*ast.FuncDecl {
	switch fn := s.Callee(call); {
	case fn == nil:
	case gotypes.IsAbstract(fn):
		return s.implementations(fn)
	case s.FuncDecl(fn) != nil:
		return []*ast.FuncDecl{s.FuncDecl(fn)}
	}
	return nil
}

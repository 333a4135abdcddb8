package raftfsm

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// A dispatchFinder sometimes needs to know where a value comes from: whether two switches test the same field of the
// command, and whether an interface holds a command or one of the machine's stores. This file traces values backwards.

// subject identifies the value that a switch tests, such as c.Op or data[0].
type subject struct {
	// variable is the field or the variable.
	variable types.Object
	// index is the text of the index if the value is an element of variable, and otherwise "".
	index string
}

// subjectOf returns the subject of a switch on e. It looks through copies if e has only one source besides constants.
// The variable is nil if the value has no name.
func (d *dispatchFinder) subjectOf(e ast.Expr) (s subject) {
	if origins := slices.DeleteFunc(d.sourceExprs(e), d.isConstant); len(origins) == 1 {
		e = origins[0]
	}
	if element, ok := e.(*ast.IndexExpr); ok {
		s.index = types.ExprString(element.Index)
	}
	s.variable = d.Info.Uses[gosource.NameOf(e)]
	return s
}

// withOtherSwitches adds the kinds that only another switch on the same value handles. One switch may check and a
// second one write, or a default clause may lead to further kinds.
func (d *dispatchFinder) withOtherSwitches(kinds []Branch) []Branch {
	differs := func(b Branch) bool { return b.subject.variable == nil || b.subject != kinds[0].subject }
	if kinds == nil || slices.ContainsFunc(kinds, differs) {
		return kinds
	}

	// Go backwards, since the last switch that handles a kind is the most likely to do the work. Inserting at end keeps
	// the order of the source.
	end := len(kinds)
	for _, b := range slices.Backward(d.allBranches) {
		if differs(b) || slices.ContainsFunc(kinds, b.overlaps) || d.onlyReturnsError(b.Body) {
			continue
		}
		// A clause that neither replies nor writes does not handle its kind.
		if _, replies := b.Body[len(b.Body)-1].(*ast.ReturnStmt); replies || !d.writesNoState(b.Body...) {
			kinds = slices.Insert(kinds, end, b)
		}
	}
	return kinds
}

// overlaps reports whether two branches share a constant or a type in their case lists.
func (b Branch) overlaps(other Branch) bool {
	cases := strings.Split(other.Name, " or ")
	return slices.ContainsFunc(strings.Split(b.Name, " or "), func(c string) bool { return slices.Contains(cases, c) })
}

// callsStore reports whether e names a method of an interface whose value is part of the machine's state. Such a call
// is no dispatch: the configuration chooses the type of the store, even if the entry chooses the instance.
func (d *dispatchFinder) callsStore(e ast.Expr) bool {
	method, ok := e.(*ast.SelectorExpr)
	return ok && d.machine != nil && d.FuncOf(e) != nil && gotypes.IsAbstract(d.FuncOf(e)) && d.isState(method.X, 0)
}

// isState reports whether e always comes from a field of the machine, or is a shard: an element that a hash selects.
// Any other element of a table may be a handler.
func (d *dispatchFinder) isState(e ast.Expr, depth int) bool {
	return depth < maxCallDepth && !slices.ContainsFunc(d.sourceExprs(e), func(origin ast.Expr) bool {
		switch origin := origin.(type) {
		case *ast.SelectorExpr:
			owner := d.Info.Selections[origin]
			isOwn := owner != nil && types.Identical(gotypes.WithoutPointer(owner.Recv()), d.machine)
			return !isOwn && !d.isState(origin.X, depth+1)
		case *ast.IndexExpr:
			isLiteral := func(e ast.Expr) bool { _, is := e.(*ast.CompositeLit); return is }
			return slices.ContainsFunc(d.sourceExprs(origin.X), isLiteral) ||
				!slices.ContainsFunc(d.sourceExprs(origin.Index), d.isHash)
		}
		return true
	})
}

// isHash reports whether e takes a remainder, or calls a function that is named like a hash.
func (d *dispatchFinder) isHash(e ast.Expr) bool {
	isRemainder := func(b *ast.BinaryExpr) bool { return b.Op == token.REM }
	hashes := func(c *ast.CallExpr) bool {
		fn := d.Callee(c)
		return fn != nil && fn.Pkg() != nil && strings.Contains(strings.ToLower(fn.Pkg().Name()+fn.Name()), "hash")
	}
	return gosource.First(e, isRemainder) != nil || gosource.First(e, hashes) != nil
}

// sourceExprs returns the expressions from which e may get its value, through variables, conversions and the user's
// functions. It leaves out nil, and returns e itself if nothing else remains.
func (d *dispatchFinder) sourceExprs(e ast.Expr) (all []ast.Expr) {
	queue := []ast.Expr{e}
	for i := 0; i < len(queue); i++ {
		next := ast.Unparen(queue[i])
		values := d.assignedValues(next)
		if len(values) == 0 && !d.Info.Types[next].IsNil() {
			all = append(all, next)
		}
		queue = ordered.Add(queue, values...)
	}
	if all == nil {
		return []ast.Expr{e}
	}
	return all
}

// assignedValues is one step of sourceExprs. It returns the expressions that are assigned or passed to a variable, the
// operand of a conversion, or the first results of a call's callees.
func (d *dispatchFinder) assignedValues(e ast.Expr) (values []ast.Expr) {
	switch e := e.(type) {
	case *ast.Ident:
		v, ok := d.Info.Uses[e].(*types.Var)
		if !ok || d.Definition(v) == nil {
			return nil
		}
		if argument := d.arguments[v]; argument != nil {
			values = append(values, argument)
		}
		for _, id := range append(slices.Clip(d.References(v)), d.Definition(v)) {
			targets, assigned := gosource.Sides(d.Parent(id))
			if i := slices.Index(targets, ast.Expr(id)); i >= 0 && i < len(assigned) {
				values = append(values, assigned[i])
			}
		}
	case *ast.CallExpr:
		if d.Info.Types[e.Fun].IsType() {
			return e.Args
		}
		for exit := range gosource.Nodes[*ast.ReturnStmt](d.calleesOf(e)...) {
			values = append(values, exit.Results[:min(len(exit.Results), 1)]...)
		}
	}
	return values
}

package fsmbuild

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// discardingMethods drop the writes of a batch or a transaction, in all known stores.
var discardingMethods = []string{"Abort", "Cancel", "Close", "Discard", "Reset", "Rollback"}

// emptyWhen has conditions on a batch b, each with the value that shows it to have no writes.
var emptyWhen = map[string]bool{
	"b == nil": true, "b.Empty()": true, "b.Count() == 0": true, "b.Len() == 0": true,
	"b != nil": false, "!b.Empty()": false, "b.Count() != 0": false, "b.Len() != 0": false,
	"b.Count() > 0": false, "b.Len() > 0": false,
}

// batch is a field or a variable that holds a batch or a transaction.
type batch struct {
	*gosource.Code
	variable *types.Var
	// helpers has the results of alwaysDiscards, and false while one is unknown.
	helpers map[ast.Node]bool
	// entered has the functions whose callers followsDiscard has visited. Its first false result ends the analysis.
	entered map[ast.Node]bool
}

func (b *batch) isNamedBy(e ast.Expr) bool {
	v, ok := b.Info.Uses[gosource.NameOf(e)].(*types.Var)
	return ok && v.Origin() == b.variable
}

// isDiscardedAt reports whether e is the batch, and is replaced there or the receiver of a discarding method.
func (b *batch) isDiscardedAt(e ast.Expr) bool {
	selector, isReceiver := b.Parent(e).(*ast.SelectorExpr)
	targets, _ := gosource.Sides(b.Parent(e))
	isEmptied := isReceiver && slices.Contains(discardingMethods, selector.Sel.Name)
	return b.isNamedBy(e) && (isEmptied || slices.Contains(targets, e))
}

// isInGuard reports whether e is in a condition that only decides how to discard the batch.
func (b *batch) isInGuard(e ast.Expr) bool {
	s := gosource.Around[*ast.IfStmt](b.Code, e)
	if s == nil || !gosource.Has(s.Cond, e.Pos()) {
		return false
	}

	// A command that returns because the batch exists has seen the earlier one, and discards nothing.
	if nilCheck, ok := b.Parent(e).(*ast.BinaryExpr); ok {
		ifSet := s.Else
		if nilCheck.Op == token.NEQ {
			ifSet = s.Body
		} else if s.Else == nil && gosource.First(s.Body, b.isDiscardedAt) != nil {
			// If the command that creates the batch ends in this branch, the code after it has seen an earlier one.
			_, ends := s.Body.List[len(s.Body.List)-1].(*ast.ReturnStmt)
			return !ends
		}
		return ifSet == nil || gosource.First(ifSet, isJump) == nil || gosource.First(ifSet, b.isDiscardedAt) != nil
	}
	_, asksIfEmpty := b.emptyWhen(s.Cond)
	return asksIfEmpty && b.discards(s)
}

// emptyWhen returns the value of a condition for which the batch has no writes. ok is false if there is none.
func (b *batch) emptyWhen(condition ast.Expr) (value, ok bool) {
	if e := gosource.First(condition, b.isNamedBy); e != nil {
		value, ok = emptyWhen[strings.Replace(types.ExprString(condition), types.ExprString(e), "b", 1)]
	}
	return value, ok
}

// discards reports whether the batch has no earlier writes when n has run to its end. n may be nil.
func (b *batch) discards(n ast.Node) bool {
	inExpression := func(e ast.Expr) bool { return b.discards(e) }

	switch n := n.(type) {
	case *ast.ExprStmt:
		return b.discards(n.X)
	case *ast.AssignStmt:
		return slices.ContainsFunc(n.Lhs, b.isNamedBy) || slices.ContainsFunc(n.Rhs, inExpression)
	case *ast.CallExpr:
		if method, ok := n.Fun.(*ast.SelectorExpr); ok && b.isDiscardedAt(method.X) {
			return true
		}
		return slices.ContainsFunc(n.Args, inExpression) || b.alwaysDiscards(b.FuncDecl(b.Callee(n)))
	case *ast.IfStmt:
		value, asksIfEmpty := b.emptyWhen(n.Cond)
		ifTrue := asksIfEmpty && value || b.discards(n.Body)
		ifFalse := asksIfEmpty && !value || b.discards(n.Else)
		return b.discards(n.Init) || ifTrue && ifFalse
	case *ast.BlockStmt:
		for _, s := range n.List {
			if b.discards(s) {
				return true
			}
			if gosource.First(s, isJump) != nil { // the caller goes on after an early return
				return false
			}
		}
	}
	return false
}

// alwaysDiscards reports whether each call of a function discards the batch. decl may be nil.
func (b *batch) alwaysDiscards(decl *ast.FuncDecl) bool {
	if _, isKnown := b.helpers[decl]; !isKnown && decl != nil {
		b.helpers[decl] = false
		b.helpers[decl] = b.discards(decl.Body)
	}
	return b.helpers[decl]
}

func (b *batch) hasGoto(s *ast.LabeledStmt) bool {
	isInGoto := func(id *ast.Ident) bool { return isJump(b.Parent(id)) }
	return slices.ContainsFunc(b.References(b.Info.Defs[s.Label]), isInGoto)
}

// isJump reports whether n is a return or a goto.
func isJump(n ast.Node) bool {
	branch, isBranch := n.(*ast.BranchStmt)
	_, isReturn := n.(*ast.ReturnStmt)
	return isReturn || isBranch && branch.Tok == token.GOTO
}

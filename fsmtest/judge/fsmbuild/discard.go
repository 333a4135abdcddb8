package fsmbuild

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// This file decides whether a piece of code discards the pending writes of a database's batch or transaction.
// scratch.go uses that to find the batches whose leftover writes are not part of the machine's state.

// discardingMethods drop the writes of a batch or a transaction, in all known stores.
var discardingMethods = []string{"Abort", "Cancel", "Close", "Discard", "Reset", "Rollback"}

// emptyConditions has the known conditions on a batch b, each with the value which shows that the batch has no writes.
var emptyConditions = map[string]bool{
	"b == nil": true, "b.Empty()": true, "b.Count() == 0": true, "b.Len() == 0": true,
	"b != nil": false, "!b.Empty()": false, "b.Count() != 0": false, "b.Len() != 0": false,
	"b.Count() > 0": false, "b.Len() > 0": false,
}

// batchVariable analyzes the uses of one field or variable that holds a batch or a transaction.
type batchVariable struct {
	*gosource.Code
	variable *types.Var
	// discardingFuncs caches the results of alwaysDiscards. An entry is false while it is being computed, which ends a
	// recursion.
	discardingFuncs map[ast.Node]bool
	// visited has the functions whose callers followsDiscard has begun to check. A second visit may assume true, since
	// the first false result ends the analysis.
	visited map[ast.Node]bool
}

// isNamedBy reports whether e names the batch's variable, as "batch" or "s.batch" does.
func (b *batchVariable) isNamedBy(e ast.Expr) bool {
	v, ok := b.Info.Uses[gosource.NameOf(e)].(*types.Var)
	return ok && v.Origin() == b.variable
}

// isDiscardedAt reports whether e names the batch, and is the target of an assignment or the receiver of a discarding
// method.
func (b *batchVariable) isDiscardedAt(e ast.Expr) bool {
	selector, isReceiver := b.Parent(e).(*ast.SelectorExpr)
	targets, _ := gosource.Sides(b.Parent(e))
	isEmptied := isReceiver && slices.Contains(discardingMethods, selector.Sel.Name)
	return b.isNamedBy(e) && (isEmptied || slices.Contains(targets, e))
}

// isInGuard reports whether e, a use of the batch, is in a condition that only decides how to discard it, as in "if
// s.batch != nil { s.batch.Reset() }". Such a use does not depend on the earlier writes.
func (b *batchVariable) isInGuard(e ast.Expr) bool {
	s := gosource.Around[*ast.IfStmt](b.Code, e)
	if s == nil || !gosource.Has(s.Cond, e.Pos()) {
		return false
	}

	// A nil check is a guard unless the command returns because the batch exists, without discarding it. That command
	// has observed the earlier batch.
	if nilCheck, ok := b.Parent(e).(*ast.BinaryExpr); ok {
		ifSet := s.Else
		if nilCheck.Op == token.NEQ {
			ifSet = s.Body
		} else if s.Else == nil && gosource.First(s.Body, b.isDiscardedAt) != nil {
			// This branch creates the batch. If it returns, only a command that finds an earlier batch runs the code
			// after it.
			_, ends := s.Body.List[len(s.Body.List)-1].(*ast.ReturnStmt)
			return !ends
		}
		return ifSet == nil || gosource.First(ifSet, isJump) == nil || gosource.First(ifSet, b.isDiscardedAt) != nil
	}
	_, asksIfEmpty := b.emptyWhen(s.Cond)
	return asksIfEmpty && b.discards(s)
}

// emptyWhen returns the value of a condition which shows that the batch has no writes. ok is false unless the condition
// is one of emptyConditions.
func (b *batchVariable) emptyWhen(condition ast.Expr) (value, ok bool) {
	if e := gosource.First(condition, b.isNamedBy); e != nil {
		value, ok = emptyConditions[strings.Replace(types.ExprString(condition), types.ExprString(e), "b", 1)]
	}
	return value, ok
}

// discards reports whether the batch certainly has no earlier writes once n has run to its end. n may be nil.
func (b *batchVariable) discards(n ast.Node) bool {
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
		// A branch that runs only for an empty batch has nothing to discard.
		value, asksIfEmpty := b.emptyWhen(n.Cond)
		ifTrue := asksIfEmpty && value || b.discards(n.Body)
		ifFalse := asksIfEmpty && !value || b.discards(n.Else)
		return b.discards(n.Init) || ifTrue && ifFalse
	case *ast.BlockStmt:
		for _, s := range n.List {
			if b.discards(s) {
				return true
			}
			if gosource.First(s, isJump) != nil { // an early return would skip a later discard
				return false
			}
		}
	}
	return false
}

// alwaysDiscards reports whether each call of a function discards the batch. decl may be nil.
func (b *batchVariable) alwaysDiscards(decl *ast.FuncDecl) bool {
	if _, isKnown := b.discardingFuncs[decl]; !isKnown && decl != nil {
		b.discardingFuncs[decl] = false
		b.discardingFuncs[decl] = b.discards(decl.Body)
	}
	return b.discardingFuncs[decl]
}

// hasGoto reports whether a goto jumps to the label of s.
func (b *batchVariable) hasGoto(s *ast.LabeledStmt) bool {
	isInGoto := func(id *ast.Ident) bool { return isJump(b.Parent(id)) }
	return slices.ContainsFunc(b.References(b.Info.Defs[s.Label]), isInGoto)
}

// isJump reports whether n is a return or a goto.
func isJump(n ast.Node) bool {
	branch, isBranch := n.(*ast.BranchStmt)
	_, isReturn := n.(*ast.ReturnStmt)
	return isReturn || isBranch && branch.Tok == token.GOTO
}

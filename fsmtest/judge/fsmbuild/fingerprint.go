package fsmbuild

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
)

// A fingerprint is a hash of a block of code. The search of an upgrade compares the fingerprints of two versions to
// find the changed blocks, and steers towards them.
//
// It covers the block's statements, the values that they name, the statement or condition before the block, and whether
// the block ends its list. So inserting code changes the fingerprint of a neighbouring block, which the other version
// has too. Fingerprints only guide a search, and may err in both directions.

// hashSyntax returns a hash of nodes without their comments, positions and inner blocks. The result of valueOf is
// hashed with each identifier.
func hashSyntax[T ast.Node](valueOf func(*ast.Ident) string, nodes ...T) string {
	h := sha256.New()
	visit := func(n ast.Node) bool {
		var detail any
		switch n := n.(type) {
		case *ast.CommentGroup:
			return false
		case *ast.BlockStmt: // only the case expressions of a switch count, in any order
			var cases []string
			for _, s := range n.List {
				if clause, ok := s.(*ast.CaseClause); ok {
					cases = append(cases, hashSyntax(valueOf, clause.List...))
				}
			}
			slices.Sort(cases)
			fmt.Fprint(h, cases)
			return false
		case *ast.Ident:
			detail = n.Name + " " + valueOf(n)
		case *ast.BasicLit:
			detail = n.Value
		case *ast.BinaryExpr:
			detail = n.Op
		case *ast.UnaryExpr:
			detail = n.Op
		case *ast.SliceExpr:
			detail = n.Low == nil
		case *ast.AssignStmt:
			detail = n.Tok
		case *ast.IncDecStmt:
			detail = n.Tok
		case *ast.BranchStmt:
			detail = n.Tok
		}
		fmt.Fprintf(h, "%T %v;", n, detail)
		return true
	}

	for _, n := range nodes {
		ast.Inspect(n, visit)
	}
	return string(h.Sum(nil)[:8])
}

// namedValues returns a text for each use of a constant or variable in the functions, by its position. The text changes
// with the constant's value or the variable's initializer, so editing "const limit = 8" changes the blocks that use
// limit.
func namedValues(code *gosource.Code, functions []ast.Node,
	position func(token.Pos) token.Position) map[sourcePos]string {
	known := map[types.Object]string{}
	var valueOf func(*ast.Ident) string
	valueOf = func(id *ast.Ident) string {
		o := code.Info.Uses[id]
		if c, ok := o.(*types.Const); ok {
			return c.Val().ExactString()
		}

		_, isKnown := known[o]
		if v, ok := o.(*types.Var); ok && !isKnown {
			known[o] = "" // code with type errors may have a cycle
			known[o] = hashSyntax(valueOf, initializersOf(code, v)...)
		}
		return known[o]
	}

	values := map[sourcePos]string{}
	for id := range code.Uses(functions...) {
		values[sourcePosOf(position(id.Pos()))] = valueOf(id)
	}
	return values
}

// initializersOf returns the expressions that give v its first value. For a field or a local variable, only constants
// count: nearly all other values depend on the decoded command, so one edit would change most blocks.
func initializersOf(code *gosource.Code, v *types.Var) (values []ast.Expr) {
	if spec, ok := code.Declaration(v).(*ast.ValueSpec); ok {
		return spec.Values
	}

	switch n := code.Parent(code.Definition(v)).(type) {
	case *ast.ValueSpec:
		values = slices.Clone(n.Values)
	case *ast.AssignStmt:
		values = slices.Clone(n.Rhs)
	case *ast.Field:
		for _, id := range code.References(v) {
			if pair, ok := code.Parent(id).(*ast.KeyValueExpr); ok && pair.Key == id && !code.IsTest(id.Pos()) {
				values = append(values, pair.Value)
			}
		}
	}
	return slices.DeleteFunc(values, func(e ast.Expr) bool { return code.Info.Types[e].Value == nil })
}

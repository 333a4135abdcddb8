package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// A stored 100 stays 100 cents if MaxPrice becomes 200, but a stored 1 is no guest any more if Guest becomes 2. This
// file tells settings from such names by their uses. In doubt a constant is a name, which errs towards a refusal.

// markSettings gives the settings among n.integers their kind.
func (n *numbering) markSettings() {
	members := map[types.Type]int{}
	for _, c := range n.integers {
		if c.saved.Kind != state.Derived {
			members[types.Unalias(c.Type())]++
		}
	}

	for i, c := range n.integers {
		t := types.Unalias(c.Type())
		score := 0
		for _, isHint := range []bool{n.amounts[t], hints.IsSettingName(c.Name()), members[t] == 1} {
			if isHint {
				score++
			}
		}

		// A counter is compared with its limit too, so a test for equality outweighs only one hint.
		if n.isMatched(c.Const) {
			score--
		}
		mayBeSetting := c.saved.Kind == state.Literal || (c.saved.Kind == state.Scaled && n.amounts[t])
		if mayBeSetting && score > 0 {
			n.integers[i].saved.Kind = state.Setting
		}
	}
}

// amountTypes returns the named types whose variables the program adds, subtracts, multiplies or divides.
func (s *Source) amountTypes() map[types.Type]bool {
	amounts := map[types.Type]bool{}
	for node := range gosource.Nodes[ast.Node](s.Files...) {
		var operand ast.Expr
		switch e := node.(type) {
		case *ast.BinaryExpr:
			if isArithmetic(e.Op) && s.Info.Types[e].Value == nil && !s.isStep(e.Y) {
				operand = e
			}
		case *ast.AssignStmt:
			if isArithmetic(e.Tok) && !s.isStep(e.Rhs[0]) {
				operand = e.Lhs[0]
			}
		}
		if operand == nil {
			continue
		}
		if t, isNamed := types.Unalias(s.Info.TypeOf(operand)).(*types.Named); isNamed {
			amounts[t] = true
		}
	}
	return amounts
}

// isCalculatedWith reports whether e is an operand of arithmetic, of ++ or of --.
func (s *Source) isCalculatedWith(e ast.Expr) bool {
	switch p := s.Parent(e).(type) {
	case *ast.IncDecStmt:
		return true
	case *ast.AssignStmt:
		return isArithmetic(p.Tok)
	case *ast.BinaryExpr:
		return isArithmetic(p.Op)
	}
	return false
}

// isStep reports whether e is 1. Adding that, as ++ does, may as well go on to the next name of a list.
func (s *Source) isStep(e ast.Expr) bool { return s.Info.Types[e].Value != nil && isOne(e) }

func isArithmetic(op token.Token) bool {
	switch op {
	case token.ADD, token.SUB, token.MUL, token.QUO, token.ADD_ASSIGN, token.SUB_ASSIGN, token.MUL_ASSIGN,
		token.QUO_ASSIGN:
		return true
	}
	return false
}

func isBitwise(op token.Token) bool {
	return op == token.AND || op == token.OR || op == token.XOR || op == token.AND_NOT
}

// isMatch reports whether op tests for a value, or works on its bits.
func isMatch(op token.Token) bool { return op == token.EQL || op == token.NEQ || isBitwise(op) }

// isMatched reports whether the program tests a value for being c, or for having its bits.
func (s *Source) isMatched(c *types.Const) bool {
	for _, id := range s.References(c) {
		use := s.withConversions(id)
		switch p := s.Parent(use).(type) {
		case *ast.CaseClause:
			return true
		case *ast.KeyValueExpr:
			if p.Key == use {
				return true
			}
		case *ast.BinaryExpr:
			if isMatch(p.Op) {
				return true
			}
		}
	}
	return false
}

// withConversions returns the largest expression that is e with a qualifier, parentheses and conversions.
func (s *Source) withConversions(e ast.Expr) ast.Expr {
	switch p := s.Parent(e).(type) {
	case *ast.ParenExpr:
		return s.withConversions(p)
	case *ast.SelectorExpr:
		if p.Sel == e {
			return s.withConversions(p)
		}
	case *ast.CallExpr:
		if s.Info.Types[p.Fun].IsType() && p.Fun != e {
			return s.withConversions(p)
		}
	}
	return e
}

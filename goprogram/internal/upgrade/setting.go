package upgrade

import (
	"go/ast"
	"go/token"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// Changing a constant's number may or may not change the meaning of stored values. A stored 100 still means 100 cents
// if MaxPrice becomes 200: MaxPrice is a setting. A stored 1 no longer means a guest if Guest becomes 2: Guest is an
// enumerator. This file tells the two apart by their names and uses. In doubt, a constant is an enumerator, which errs
// towards refusing the upgrade.

// markSettings changes the kind of the settings in n.integers to state.Setting. There are three hints of a setting: the
// program calculates with its type, its name has a word such as Max, and it is the only constant of its type.
func (n *enumCollector) markSettings() {
	constantsOfType := map[types.Type]int{}
	for _, c := range n.integers {
		if c.saved.Kind != state.Derived {
			constantsOfType[types.Unalias(c.Type())]++
		}
	}

	for i, c := range n.integers {
		t := types.Unalias(c.Type())
		score := 0
		for _, isHint := range []bool{n.arithmeticTypes[t], hints.IsSettingName(c.Name()), constantsOfType[t] == 1} {
			if isHint {
				score++
			}
		}

		// A test for equality suggests an enumerator. But a counter is compared with its limit too, so such a test
		// outweighs only one hint.
		if n.isTestedFor(c.Const) {
			score--
		}
		mayBeSetting := c.saved.Kind == state.Literal || (c.saved.Kind == state.Scaled && n.arithmeticTypes[t])
		if mayBeSetting && score > 0 {
			n.integers[i].saved.Kind = state.Setting
		}
	}
}

// findArithmeticTypes returns the named types whose variables the program adds, subtracts, multiplies or divides.
func (s *Source) findArithmeticTypes() map[types.Type]bool {
	amounts := map[types.Type]bool{}
	for node := range gosource.Nodes[ast.Node](s.Files...) {
		var operand ast.Expr
		switch e := node.(type) {
		case *ast.BinaryExpr:
			if isArithmetic(e.Op) && s.Info.Types[e].Value == nil && !s.isConstantOne(e.Y) {
				operand = e
			}
		case *ast.AssignStmt:
			if isArithmetic(e.Tok) && !s.isConstantOne(e.Rhs[0]) {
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

// isArithmeticOperand reports whether e is an operand of arithmetic, of ++ or of --.
func (s *Source) isArithmeticOperand(e ast.Expr) bool {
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

// isConstantOne reports whether e is the constant 1. Adding 1 is no sign of an amount: it may also advance to the next
// enumerator.
func (s *Source) isConstantOne(e ast.Expr) bool { return s.Info.Types[e].Value != nil && isOne(e) }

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

// isEqualityOrBitwise reports whether op tests for a value, or works on its bits.
func isEqualityOrBitwise(op token.Token) bool {
	return op == token.EQL || op == token.NEQ || isBitwise(op)
}

// isTestedFor reports whether the program tests a value for being c or for having its bits, or uses c as a case or as a
// key in a literal.
func (s *Source) isTestedFor(c *types.Const) bool {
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
			if isEqualityOrBitwise(p.Op) {
				return true
			}
		}
	}
	return false
}

// withConversions returns the largest expression that is e with a qualifier, parentheses and conversions. For the state
// in int(j.state), it returns that whole conversion.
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

package fsmbuild

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/fsmcheck"
	"github.com/lockstep-raft/lockstep/internal/gosource"
)

// skipOption is a field of raft.Config.
const skipOption = "NoSnapshotRestoreOnStart"

// setting gives skipOption a value.
type setting struct {
	mention
	// config is the operand of the assignment's selector, or the literal.
	config ast.Expr
	// value is "true", "false", or the text of an expression that is not constant.
	value string
	// uses has the result of usesOfConfig, unless the line is elsewhere.
	uses  []value
	doubt fsmcheck.Doubt
}

// findSkipOption returns the weightiest line that gives the option any value but the constant false.
func (s *server) findSkipOption() (best fsmcheck.ServerLine) {
	var all []setting
	for _, m := range s.mentionsOf(skipOption) {
		if one, ok := s.settingAt(m); ok {
			all = append(all, one)
		}
	}

	for _, one := range all {
		if one.value == "false" {
			continue
		}
		varies := one.value != "true" || slices.ContainsFunc(all, one.isOverriddenBy) || s.isConditional(one)
		if one.doubt == "" && varies {
			one.doubt = fsmcheck.NotConstant
		}
		best = weightier(best, s.lineOf(one.mention, one.doubt))
	}
	return best
}

// settingAt returns the setting whose target is m, if any. A field of that name counts unless the user declares it,
// since a library that wraps raft is likely to pass it on.
func (s *server) settingAt(m mention) (_ setting, ok bool) {
	one := setting{mention: m}
	var assigned ast.Expr
	switch parent := m.path[0].(type) {
	case *ast.KeyValueExpr:
		if parent.Key == m.name {
			one.config, assigned = m.path[1].(ast.Expr), parent.Value
		}
	case *ast.SelectorExpr:
		targets, values := gosource.Sides(m.path[1])
		if i := slices.Index(targets, ast.Expr(parent)); i >= 0 {
			one.config, assigned = parent.X, values[min(i, len(values)-1)]
		} else if address, ok := m.path[1].(*ast.UnaryExpr); ok && address.Op == token.AND { // as for flag.BoolVar
			one.config, assigned = parent.X, address
		}
	}
	if assigned == nil {
		return one, false
	}

	s.addPackage(m.in)
	if s.named(m.name).variable != nil {
		return one, false
	}

	one.value = types.ExprString(assigned)
	if constant := s.info.Types[assigned].Value; constant != nil {
		one.value = constant.String()
	}
	one.doubt = s.doubtOf(m, func() owner {
		one.uses = s.usesOfConfig(one.config)
		return s.ownerOfConfig(one.uses)
	})
	return one, true
}

// isOverriddenBy reports whether another setting may clear the option again.
func (one setting) isOverriddenBy(other setting) bool {
	_, isLiteral := other.config.(*ast.CompositeLit)
	isEarlier := isLiteral || other.declaration() == one.declaration() && other.name.Pos() < one.name.Pos()
	clears := other.doubt == "" && other.value != "true"
	return clears && !isEarlier && slices.ContainsFunc(one.uses, func(v value) bool { return v.expr == other.config })
}

// isConditional reports whether the configuration may be used without the setting: a branch or an early return avoids
// its line, or branches avoid all calls of its function.
func (s *server) isConditional(one setting) bool {
	if s.isInBranch(one.name, one.uses) || one.followsReturn() {
		return true
	}

	calls := 0
	for _, m := range s.to[s.named(one.config)] {
		if m.call == nil || !s.isInBranch(m.call, one.uses) {
			return false
		}
		calls++
	}
	return calls > 0
}

// isInBranch reports whether n is in a branch that does not itself go on to pass the configuration to a call.
func (s *server) isInBranch(n ast.Node, uses []value) bool {
	path := s.pathTo(n)
	for i, branch := range path[:len(path)-1] {
		_, isCase := branch.(*ast.CaseClause)
		_, isBlock := branch.(*ast.BlockStmt)
		_, isOfIf := path[i+1].(*ast.IfStmt)
		if isCase || isBlock && isOfIf {
			passes := func(m move) bool { return m.call != nil && m.call.End() > n.End() && m.call.End() <= branch.End() }
			return !slices.ContainsFunc(uses, func(v value) bool { return slices.ContainsFunc(s.from[v.holder], passes) })
		}
	}
	return false
}

// followsReturn reports whether the function may return the configuration, without an error, before the setting.
func (one setting) followsReturn() bool {
	config := types.ExprString(one.config)
	for n := range ast.Preorder(one.declaration()) {
		if early, ok := n.(*ast.ReturnStmt); ok && early.End() < one.name.Pos() && early.Results != nil {
			first, last := types.ExprString(early.Results[0]), types.ExprString(early.Results[len(early.Results)-1])
			if first == config && (last == config || last == "nil") {
				return true
			}
		}
	}
	return false
}

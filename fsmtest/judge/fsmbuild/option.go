package fsmbuild

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// skipOption is a field of raft.Config.
const skipOption = "NoSnapshotRestoreOnStart"

// setting is a line that gives skipOption a value.
type setting struct {
	mention
	// config is the operand of the assignment's selector, or the literal.
	config ast.Expr
	// value is "true", "false", or the text of an expression that is not constant.
	value string
	// aliases has the result of aliasesOf, and uses all that those flow to. Both are nil in an unrelated package.
	aliases, uses []value
	doubt         fsmprogram.Doubt
}

// findSkipOption returns the least doubtful line that gives the option any value but the constant false.
func (s *server) findSkipOption() (best fsmprogram.ServerLine) {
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
		varies := one.value != "true" || slices.ContainsFunc(all, one.isOverriddenBy) || s.isConditional(one, all)
		if one.doubt == "" && varies {
			one.doubt = fsmprogram.NotConstant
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
		one.aliases = s.aliasesOf(one.config)
		one.uses = ordered.Closure(s.targets, one.aliases...)
		return s.ownerOfConfig(one.uses)
	})
	if one.doubt == fsmprogram.OtherMachine && s.mayBeWrapped(one) {
		one.doubt = fsmprogram.MaybeWrapped
	}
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
func (s *server) isConditional(one setting, all []setting) bool {
	isAvoidable := func(n ast.Node) bool {
		branch := s.branchAround(n, all)
		return branch != nil && s.startsOutside(branch, one)
	}
	switch {
	case isAvoidable(one.name):
		return true
	case !s.startsOutside(one.declaration(), one):
		return false
	case s.followsReturn(one):
		return true
	}

	moves := s.to[s.named(one.config)]
	isCertain := func(m move) bool { return m.call == nil || !isAvoidable(m.call) }
	return moves != nil && !slices.ContainsFunc(moves, isCertain)
}

// startsOutside reports whether the configuration may reach NewRaft without being passed on by the given code. A call
// of a library counts as a start only if no NewRaft with the own machine is visible.
func (s *server) startsOutside(code ast.Node, one setting) bool {
	isPassedOn := func(v value) bool {
		return v.expr != nil && gosource.Has(code, v.expr.Pos()) &&
			slices.ContainsFunc(s.from[v.holder], func(m move) bool { return m.call != nil || m.to == holder{} })
	}
	outside := ordered.Closure(func(v value) []value { return slices.DeleteFunc(s.targets(v), isPassedOn) },
		slices.DeleteFunc(slices.Clone(one.aliases), isPassedOn)...)

	owners := s.ownerOfConfig(one.uses)
	start := cmp.Or(owners&ownMachine, owners&unknownMachine)
	return s.ownerOfConfig(outside)&start == start
}

// branchAround returns the innermost branch around n whose if or switch may leave the option unset, or nil.
func (s *server) branchAround(n ast.Node, all []setting) ast.Node {
	path := s.pathTo(n)
	for i, branch := range path[:len(path)-1] {
		_, isCase := branch.(*ast.CaseClause)
		parent, _ := path[i+1].(*ast.IfStmt)
		isArm := parent != nil && (branch == parent.Body || branch == parent.Else)
		if isArm && !alwaysSets(parent, all) || isCase && !alwaysSets(path[i+2], all) {
			return branch
		}
	}
	return nil
}

// alwaysSets reports whether each branch of a statement sets the option for the own machine. statement may be nil.
func alwaysSets(statement ast.Node, all []setting) bool {
	sets := func(n ast.Stmt) bool { return alwaysSets(n, all) }
	switch n := statement.(type) {
	case *ast.BlockStmt:
		return slices.ContainsFunc(n.List, sets)
	case *ast.IfStmt:
		return sets(n.Body) && sets(n.Else)
	case *ast.SwitchStmt:
		isDefault := func(c ast.Stmt) bool { return c.(*ast.CaseClause).List == nil }
		omits := func(c ast.Stmt) bool { return !slices.ContainsFunc(c.(*ast.CaseClause).Body, sets) }
		return slices.ContainsFunc(n.Body.List, isDefault) && !slices.ContainsFunc(n.Body.List, omits)
	case *ast.AssignStmt, *ast.ReturnStmt:
		return slices.ContainsFunc(all, func(one setting) bool {
			return one.value == "true" && one.doubt == "" && gosource.Has(n, one.name.Pos())
		})
	}
	return false
}

// followsReturn reports whether the function may succeed before the setting, and leave the configuration to its caller.
func (s *server) followsReturn(one setting) (found bool) {
	config := types.ExprString(one.config)
	v := s.named(one.config).variable
	callerHasIt := v != nil && v.usedAs != "" // it is not a local variable

	ast.Inspect(one.declaration(), func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return gosource.Has(n, one.name.Pos())
		case *ast.IfStmt: // no start follows these failures
			condition := types.ExprString(n.Cond)
			return n.Else != nil || condition != "err != nil" && condition != config+" == nil"
		case *ast.ReturnStmt:
			first, last := "nil", "nil"
			if n.Results != nil {
				first, last = types.ExprString(n.Results[0]), types.ExprString(n.Results[len(n.Results)-1])
			}
			succeeds := last == config || last == "nil"
			found = found || succeeds && n.End() < one.name.Pos() && (callerHasIt || first == config)
		}
		return true
	})
	return found
}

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

// This file finds out whether the server sets raft's NoSnapshotRestoreOnStart for the tested machine, and whether it
// does so at every start. The judge's restarts then skip Restore, as the server's do.

// skipOption is the field of raft.Config that makes a start skip Restore.
const skipOption = "NoSnapshotRestoreOnStart"

// optionSetting is a line that gives skipOption a value, by an assignment or in a composite literal.
type optionSetting struct {
	mention
	// config is the configuration: the x in "x.NoSnapshotRestoreOnStart = true", or the literal.
	config ast.Expr
	// value is "true", "false", or the text of an expression that is not constant.
	value string
	// aliases has the nodes that refer to the same configuration. It is nil in a package that is not related to the
	// tested machine.
	aliases []pathNode
	// uses has all nodes to which the aliases may flow, including themselves. It is nil if aliases is.
	uses []pathNode
	// doubt says why the line may not concern the tested machine, or is "".
	doubt fsmprogram.Doubt
}

// findSkipOption returns the least doubtful line that gives the option any value but the constant false.
func (s *serverAnalysis) findSkipOption() (best fsmprogram.ServerLine) {
	var all []optionSetting
	for _, m := range s.mentionsOf(skipOption) {
		if setting, ok := s.settingAt(m); ok {
			all = append(all, setting)
		}
	}

	for _, setting := range all {
		if setting.value == "false" {
			continue
		}
		varies := setting.value != "true" || slices.ContainsFunc(all, setting.isOverriddenBy) ||
			s.isConditional(setting, all)
		if setting.doubt == "" && varies {
			setting.doubt = fsmprogram.NotConstant
		}
		best = lessDoubtful(best, s.lineOf(setting.mention, setting.doubt))
	}
	return best
}

// settingAt returns the setting whose target is m. ok is false if m does not set the option. A field of that name
// counts unless the user declares it, since a library that wraps raft is likely to pass it on.
func (s *serverAnalysis) settingAt(m mention) (_ optionSetting, ok bool) {
	setting := optionSetting{mention: m}
	var assigned ast.Expr
	switch parent := m.path[0].(type) {
	case *ast.KeyValueExpr:
		if parent.Key == m.name {
			setting.config, assigned = m.path[1].(ast.Expr), parent.Value
		}
	case *ast.SelectorExpr:
		targets, values := gosource.Sides(m.path[1])
		if i := slices.Index(targets, ast.Expr(parent)); i >= 0 {
			setting.config, assigned = parent.X, values[min(i, len(values)-1)]
		} else if address, ok := m.path[1].(*ast.UnaryExpr); ok && address.Op == token.AND { // as for flag.BoolVar
			setting.config, assigned = parent.X, address
		}
	}
	if assigned == nil {
		return setting, false
	}

	// Only the user's own fields are nodes of the graph.
	s.addPackage(m.in)
	if s.variableNode(m.name).variable != nil {
		return setting, false
	}

	setting.value = types.ExprString(assigned)
	if constant := s.info.Types[assigned].Value; constant != nil {
		setting.value = constant.String()
	}
	setting.doubt = s.doubtOf(m, func() owner {
		setting.aliases = s.aliasesOf(setting.config)
		setting.uses = ordered.Closure(s.successors, setting.aliases...)
		return s.ownerOfConfig(setting.uses)
	})
	if setting.doubt == fsmprogram.OtherMachine && s.mayBeWrapped(setting) {
		setting.doubt = fsmprogram.MaybeWrapped
	}
	return setting, true
}

// isOverriddenBy reports whether another setting may clear the option again, later and in the same configuration.
func (setting optionSetting) isOverriddenBy(other optionSetting) bool {
	_, isLiteral := other.config.(*ast.CompositeLit)
	isEarlier := isLiteral || (other.declaration() == setting.declaration() && other.name.Pos() < setting.name.Pos())
	clears := other.doubt == "" && other.value != "true"
	return clears && !isEarlier &&
		slices.ContainsFunc(setting.uses, func(v pathNode) bool { return v.expr == other.config })
}

// isConditional reports whether raft may get the configuration without the setting: a branch or an early return can
// skip its line, or branches can skip all calls of its function.
func (s *serverAnalysis) isConditional(setting optionSetting, all []optionSetting) bool {
	// A branch makes no difference if the configuration only reaches raft through that branch.
	isAvoidable := func(n ast.Node) bool {
		branch := s.branchAround(n, all)
		return branch != nil && s.startsOutside(branch, setting)
	}

	switch {
	case isAvoidable(setting.name):
		return true
	case !s.startsOutside(setting.declaration(), setting):
		return false
	case s.followsReturn(setting):
		return true
	}

	// The configuration may be a parameter. The setting is then certain if any call that passes it is.
	edges := s.inEdges[s.variableNode(setting.config)]
	isCertain := func(m edge) bool { return m.call == nil || !isAvoidable(m.call) }
	return edges != nil && !slices.ContainsFunc(edges, isCertain)
}

// startsOutside reports whether the configuration may reach NewRaft on a path that bypasses the given code: a path on
// which that code neither passes it to a call nor stores it out of sight. Passing it to a library counts as a start
// only if no NewRaft with the tested machine is visible.
func (s *serverAnalysis) startsOutside(code ast.Node, setting optionSetting) bool {
	isPassedOn := func(v pathNode) bool {
		return v.expr != nil && gosource.Has(code, v.expr.Pos()) &&
			slices.ContainsFunc(s.outEdges[v.flowNode],
				func(m edge) bool { return m.call != nil || m.to == flowNode{} })
	}
	outside := ordered.Closure(func(v pathNode) []pathNode { return slices.DeleteFunc(s.successors(v), isPassedOn) },
		slices.DeleteFunc(slices.Clone(setting.aliases), isPassedOn)...)

	owners := s.ownerOfConfig(setting.uses)
	start := cmp.Or(owners&testedMachine, owners&unknownMachine)
	return s.ownerOfConfig(outside)&start == start
}

// branchAround returns the innermost branch around n whose if or switch may leave the option unset, or nil.
func (s *serverAnalysis) branchAround(n ast.Node, all []optionSetting) ast.Node {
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

// alwaysSets reports whether each branch of a statement sets the option for the tested machine. statement may be nil.
func alwaysSets(statement ast.Node, all []optionSetting) bool {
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
		return slices.ContainsFunc(all, func(setting optionSetting) bool {
			return setting.value == "true" && setting.doubt == "" && gosource.Has(n, setting.name.Pos())
		})
	}
	return false
}

// followsReturn reports whether the setting's function may return successfully before the setting, while its caller has
// or gets the configuration.
func (s *serverAnalysis) followsReturn(setting optionSetting) (found bool) {
	config := types.ExprString(setting.config)
	v := s.variableNode(setting.config).variable
	callerHasIt := v != nil && v.externalName != "" // it is not a local variable

	ast.Inspect(setting.declaration(), func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit:
			return gosource.Has(n, setting.name.Pos())
		case *ast.IfStmt: // no start follows a return after an error, or for a nil configuration
			condition := types.ExprString(n.Cond)
			return n.Else != nil || condition != "err != nil" && condition != config+" == nil"
		case *ast.ReturnStmt:
			first, last := "nil", "nil"
			if n.Results != nil {
				first, last = types.ExprString(n.Results[0]), types.ExprString(n.Results[len(n.Results)-1])
			}
			succeeds := last == config || last == "nil"
			found = found || (succeeds && n.End() < setting.name.Pos() && (callerHasIt || first == config))
		}
		return true
	})
	return found
}

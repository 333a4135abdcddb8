package upgrade

import (
	"go/ast"
	"go/types"
	"iter"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
	"github.com/lockstep-raft/lockstep/goprogram/module/hints"
)

// This file finds the fields of plain integers that hold constants: untyped ones, or those of a type that the program
// converts. Such a field is given one, or is compared with one.

// addPlainFields lists the constants of each such field under state.FieldEnum.
func (n *numbering) addPlainFields() {
	for field, owner := range n.namedFields() {
		if !holdsPlainIntegers(field.Type()) {
			continue
		}

		partners := n.partnersOf(field)
		isCounter := slices.ContainsFunc(partners, n.isCalculatedWith)
		enum := &state.Enum{Type: state.FieldEnum(owner.Name() + "." + field.Name())}
		for _, list := range n.listsOf(partners) {
			for _, c := range list {
				// A phase may be counted too, so only the name tells a counter's limit from a phase.
				if isCounter && c.saved.Kind == state.Literal && hints.IsSettingName(c.Name()) {
					c.saved.Kind = state.Setting
				}
				enum.Constants = append(enum.Constants, c.saved)
			}
		}
		if enum.Constants != nil && n.enums[enum.Type] == nil {
			n.enums[enum.Type] = enum
		}
	}
}

// namedFields yields the fields of the user's package-level structs, each with its struct, in a fixed order.
func (s *Source) namedFields() iter.Seq2[*types.Var, *types.TypeName] {
	return func(yield func(*types.Var, *types.TypeName) bool) {
		for _, p := range s.Users {
			for _, declared := range gotypes.Objects[*types.TypeName](p.Types) {
				for _, f := range gotypes.Fields(declared.Type()) {
					if !declared.IsAlias() && !yield(f.Origin(), declared) {
						return
					}
				}
			}
		}
	}
}

// holdsPlainIntegers reports whether t is a basic integer type, or has one as its elements.
func holdsPlainIntegers(t types.Type) bool {
	parts := gotypes.WithElements(t)
	last, isBasic := parts[len(parts)-1].(*types.Basic)
	return isBasic && last.Info()&types.IsInteger != 0
}

// partnersOf returns the expressions that are assigned to the integers in a field, or compared with them for equality.
// It adds the field's own uses that are converted, for their types.
func (s *Source) partnersOf(field *types.Var) (partners []ast.Expr) {
	for _, id := range s.References(field) {
		use := s.withConversions(id)
		for {
			index, isIndex := s.Parent(use).(*ast.IndexExpr)
			if !isIndex || index.X != use {
				break
			}
			use = s.withConversions(index)
		}
		partners = append(partners, use)

		switch p := s.Parent(use).(type) {
		case *ast.KeyValueExpr:
			partners = append(partners, p.Value)
		case *ast.AssignStmt:
			if i := slices.Index(p.Lhs, use); i >= 0 && i < len(p.Rhs) && !isArithmetic(p.Tok) {
				partners = append(partners, p.Rhs[i])
			}
		case *ast.BinaryExpr:
			if isMatch(p.Op) {
				partners = append(partners, p.X, p.Y)
			}
		case *ast.SwitchStmt:
			for _, clause := range p.Body.List {
				partners = append(partners, clause.(*ast.CaseClause).List...)
			}
		case *ast.CallExpr:
			if s.CalleeName(p) == "append" && p.Args[0] == use {
				partners = append(partners, p.Args[1:]...)
			}
		}
	}
	return partners
}

// listsOf returns the lists of constants from which the expressions take their values: all of a named type, or the
// untyped ones of a declaration.
func (n *numbering) listsOf(partners []ast.Expr) (lists [][]integerConstant) {
	listOf := func(c integerConstant) any {
		if t, isNamed := types.Unalias(c.Type()).(*types.Named); isNamed {
			return t
		}
		return c.group
	}

	met := map[any]bool{} // constants, and the types that are converted
	for _, e := range partners {
		for {
			met[types.Unalias(n.Info.TypeOf(e))] = true
			call, isCall := ast.Unparen(e).(*ast.CallExpr)
			if !isCall || !n.Info.Types[call.Fun].IsType() {
				break
			}
			e = call.Args[0]
		}
		met[n.Info.Uses[gosource.NameOf(e)]] = true
	}

	var keys []any
	for _, c := range n.integers {
		if key := listOf(c); (met[key] || (met[c.Const] && n.isName(c))) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		// Unrelated numbers may share a declaration, so one that is written out must meet the field itself.
		lists = append(lists, slices.DeleteFunc(slices.Clone(n.integers), func(c integerConstant) bool {
			isMember := met[key] || c.saved.Kind == state.Listed || met[c.Const]
			return listOf(c) != key || !isMember
		}))
	}
	return lists
}

// isName reports whether an untyped constant stands for a case, and not for an amount.
func (n *numbering) isName(c integerConstant) bool {
	isWrittenList := c.saved.Kind == state.Literal && len(c.group.Specs) > 1 && n.isMatched(c.Const)
	return c.saved.Kind == state.Listed || isWrittenList
}

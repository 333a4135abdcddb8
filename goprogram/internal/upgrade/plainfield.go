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

// A field of a plain integer type, such as "state int", may hold the numbers of constants although its type does not
// say so. The constants are untyped, or have a type that the program converts. This file finds them by the field's
// uses: it is assigned such a constant, or compared with one.

// addPlainFields adds an enum, named by state.FieldEnum, for each field of plain integers that holds constants.
func (n *enumCollector) addPlainFields() {
	for field, owner := range n.namedFields() {
		if !holdsPlainIntegers(field.Type()) {
			continue
		}

		operands := n.operandsOf(field)
		isCounter := slices.ContainsFunc(operands, n.isArithmeticOperand)
		enum := &state.Enum{Type: state.FieldEnum(owner.Name() + "." + field.Name())}
		for _, list := range n.constantLists(operands) {
			for _, c := range list {
				// A program may also increment a field to its next phase. So only the name distinguishes a counter's
				// limit, such as maxAttempts, from a phase.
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
		for _, p := range s.UserPackages {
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

// operandsOf returns the expressions that are assigned or appended to the integers in a field, or that are tested
// against them: by ==, !=, a bitwise operator or a switch. It also returns the field's own uses with their conversions,
// whose types may have constants.
func (s *Source) operandsOf(field *types.Var) (operands []ast.Expr) {
	for _, id := range s.References(field) {
		// Widen the use from f to f[i][j], with any conversions.
		use := s.withConversions(id)
		for {
			index, isIndex := s.Parent(use).(*ast.IndexExpr)
			if !isIndex || index.X != use {
				break
			}
			use = s.withConversions(index)
		}
		operands = append(operands, use)

		switch p := s.Parent(use).(type) {
		case *ast.KeyValueExpr:
			operands = append(operands, p.Value)
		case *ast.AssignStmt:
			if i := slices.Index(p.Lhs, use); i >= 0 && i < len(p.Rhs) && !isArithmetic(p.Tok) {
				operands = append(operands, p.Rhs[i])
			}
		case *ast.BinaryExpr:
			if isEqualityOrBitwise(p.Op) {
				operands = append(operands, p.X, p.Y)
			}
		case *ast.SwitchStmt:
			for _, clause := range p.Body.List {
				operands = append(operands, clause.(*ast.CaseClause).List...)
			}
		case *ast.CallExpr:
			if s.CalleeName(p) == "append" && p.Args[0] == use {
				operands = append(operands, p.Args[1:]...)
			}
		}
	}
	return operands
}

// constantLists returns the lists of constants from which the operands take their values. A list has the constants of
// one named type, or the untyped constants of one declaration.
func (n *enumCollector) constantLists(operands []ast.Expr) (lists [][]integerConstant) {
	listOf := func(c integerConstant) any {
		if t, isNamed := types.Unalias(c.Type()).(*types.Named); isNamed {
			return t
		}
		return c.group
	}

	// seen has the constants that the operands name, and the types that they have before and after conversions.
	seen := map[any]bool{}
	for _, e := range operands {
		for {
			seen[types.Unalias(n.Info.TypeOf(e))] = true
			call, isCall := ast.Unparen(e).(*ast.CallExpr)
			if !isCall || !n.Info.Types[call.Fun].IsType() {
				break
			}
			e = call.Args[0]
		}
		seen[n.Info.Uses[gosource.NameOf(e)]] = true
	}

	var keys []any
	for _, c := range n.integers {
		if key := listOf(c); (seen[key] || (seen[c.Const] && n.isEnumerator(c))) && !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
	}
	for _, key := range keys {
		// Unrelated numbers may share a declaration, so an untyped constant that iota does not count must be an operand
		// itself.
		lists = append(lists, slices.DeleteFunc(slices.Clone(n.integers), func(c integerConstant) bool {
			isMember := seen[key] || c.saved.Kind == state.Listed || seen[c.Const]
			return listOf(c) != key || !isMember
		}))
	}
	return lists
}

// isEnumerator reports whether an untyped constant stands for one of several cases, and not for an amount.
func (n *enumCollector) isEnumerator(c integerConstant) bool {
	isWrittenList := c.saved.Kind == state.Literal && len(c.group.Specs) > 1 && n.isTestedFor(c.Const)
	return c.saved.Kind == state.Listed || isWrittenList
}

package infer

import (
	"go/ast"
	goconstant "go/constant"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// Conversions has the fields and variables whose values a program converts to an enumeration, as in Mode(r.Mode), each
// with that type. A generator should try the enumeration's constants, although no code compares the field with them.
type Conversions map[types.Object]*types.Named

// FindConversions finds the conversions in code, and follows their operands back through assignments, struct literals
// and calls. It is flow-insensitive, and so errs towards more constants for a generator to try.
func FindConversions(code *gosource.Code) Conversions {
	f := conversionFinder{Code: code, sources: map[types.Object][]ast.Expr{}, found: Conversions{}}
	var conversions []*ast.CallExpr
	for n := range gosource.Nodes[ast.Node](code.Files...) {
		if call, ok := n.(*ast.CallExpr); ok && code.Info.Types[call.Fun].IsType() {
			conversions = append(conversions, call)
		} else {
			f.addCopies(n)
		}
	}

	// The enumerations of libraries, such as time.Month, are mostly computed.
	for _, call := range conversions {
		t, isNamed := types.Unalias(code.Info.TypeOf(call)).(*types.Named)
		if isNamed && code.Owns(t.Obj().Pkg()) && f.variableOf(call.Args[0]) != nil && enumeration(t) != nil {
			f.mark(call.Args[0], t)
		}
	}
	return f.found
}

// conversionFinder is the state of one call of FindConversions.
type conversionFinder struct {
	*gosource.Code
	// sources has the expressions that each field or variable gets its value from.
	sources map[types.Object][]ast.Expr
	// found is the result so far.
	found Conversions
}

// addCopies adds to f.sources the values that n copies into parameters, fields or variables.
func (f conversionFinder) addCopies(n ast.Node) {
	add := func(target types.Object, source ast.Expr) {
		if target != nil && f.variableOf(source) != nil {
			f.sources[target] = append(f.sources[target], source)
		}
	}

	switch n := n.(type) {
	case *ast.CallExpr:
		if fn := f.Callee(n); fn != nil && f.Owns(fn.Pkg()) {
			params := fn.Origin().Signature().Params()
			for i := range min(params.Len(), len(n.Args)) {
				add(params.At(i), n.Args[i])
			}
		}
	case *ast.CompositeLit:
		for field, source := range f.FieldValues(n) {
			add(field, source)
		}
	case *ast.RangeStmt:
		add(f.variableOf(n.Value), n.X)
	default:
		if targets, values := gosource.Sides(n); len(targets) == len(values) {
			for i, target := range targets {
				add(f.variableOf(target), values[i])
			}
		}
	}
}

// variableOf returns the field or variable that has the value of e, also as an element or behind a pointer, or nil.
func (f conversionFinder) variableOf(e ast.Expr) types.Object {
	e = gosource.Container(e)
	if call, ok := e.(*ast.CallExpr); ok && len(call.Args) == 1 && slices.Contains(identityFuncs, f.CalleeName(call)) {
		return f.variableOf(call.Args[0])
	}

	if v, ok := f.Info.ObjectOf(gosource.NameOf(e)).(*types.Var); ok {
		return v
	}
	return nil
}

// mark records that the variable of e, and its sources, are converted to t. It skips a byte slice, since one converted
// byte says nothing about the others, and a test, which says nothing about the program's input.
func (f conversionFinder) mark(e ast.Expr, t *types.Named) {
	variable := f.variableOf(e)
	if f.found[variable] != nil || isByteSlice(variable.Type()) || f.IsTest(e.Pos()) {
		return
	}

	f.found[variable] = t
	for _, source := range f.sources[variable] {
		f.mark(source, t)
	}
}

// enumeration returns the constants that are declared with the type t, in the order of the source. It returns nil
// unless there are several. Of integers, two must also be consecutive: a type for amounts may have a minimum and a
// maximum.
func enumeration(t types.Type) []constant {
	named, ok := t.(*types.Named)
	if !ok || named.Obj().Pkg() == nil {
		return nil
	}

	declared := gotypes.Constants(named.Obj().Pkg(), t)
	slices.SortStableFunc(declared, func(a, b *types.Const) int { return int(a.Pos() - b.Pos()) })

	var all *comparison
	counts := false
	for _, c := range declared {
		k := constant{c.Val(), c.Name()}
		if n, _ := goconstant.Int64Val(goconstant.ToInt(k.value)); all != nil {
			counts = counts || k.isString() || slices.ContainsFunc(all.constants, integerConstant(n-1, "").equals)
		}
		all = all.with(k, false)
	}
	if !counts {
		return nil
	}
	return all.constants
}

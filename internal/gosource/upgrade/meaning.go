package upgrade

import (
	"go/ast"
	"go/types"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/guest/state"
)

// meaning returns the constants and comparisons that an upgrade compares between versions.
func (a *Analysis) meaning(d *digester) state.Meaning {
	return state.Meaning{Enums: a.numberedTypes(), Comparisons: d.comparisons()}
}

var (
	comparisonMethods = []string{"Less", "less", "LessThan", "Compare", "compare", "Cmp"}
	// sortingFunctions take a slice first, and a comparison last.
	sortingFunctions = []string{"sort.Slice", "sort.SliceStable", "slices.SortFunc", "slices.SortStableFunc",
		"slices.BinarySearchFunc"}
)

// comparisons returns the user's methods that compare, and the functions by which a field is sorted or searched.
func (d *digester) comparisons() (all []state.Comparison) {
	for _, name := range comparisonMethods {
		for _, decl := range d.methods[name] {
			method := d.Info.Defs[decl.(*ast.FuncDecl).Name].(*types.Func)
			receiver := gotypes.WithoutPointer(types.Unalias(method.Signature().Recv().Type()))
			if t, ok := types.Unalias(receiver).(*types.Named); ok {
				all = append(all, state.Comparison{Type: d.savedName(method.Pkg(), t.Obj().Name()),
					Name: t.Obj().Name() + "." + name, Hash: d.hashCode(decl)})
			}
		}
	}

	for _, decl := range d.Source.declarations() {
		for n := range ast.Preorder(decl) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			fn, ok := d.Info.Uses[genericName(call.Fun)].(*types.Func)
			if !ok || fn.Signature().Recv() != nil || !slices.Contains(sortingFunctions, fn.FullName()) {
				continue
			}
			if field := d.selectedField(call.Args[0]); field != nil {
				all = append(all, state.Comparison{Name: "the comparison of the field " + field.Name(),
					Hash: d.hashCode(call.Args[len(call.Args)-1])})
			}
		}
	}
	return all
}

// selectedField returns the field f of an expression such as s.f or s.f[key], or nil.
func (s *Source) selectedField(e ast.Expr) *types.Var {
	switch e := ast.Unparen(e).(type) {
	case *ast.IndexExpr:
		return s.selectedField(e.X)
	case *ast.SelectorExpr:
		if v, ok := s.Info.Uses[e.Sel].(*types.Var); ok && v.IsField() {
			return v
		}
	}
	return nil
}

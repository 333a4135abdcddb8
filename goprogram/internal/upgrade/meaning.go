package upgrade

import (
	"go/ast"
	"go/types"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// meaning returns the parts of the source that give saved values their meaning: the numbers of constants, and the
// comparisons by which values are sorted. An upgrade compares them between the versions, since a stored 1 or a sorted
// slice loads without an error even if its meaning has changed.
func (a *Analysis) meaning(d *digester) state.Meaning {
	return state.Meaning{Enums: a.findEnums(), Comparisons: d.comparisons()}
}

// comparisonMethods are the usual names of methods that order values. An edit of a comparison with another name goes
// unnoticed.
var comparisonMethods = []string{"Less", "less", "LessThan", "Compare", "compare", "Cmp"}

// comparisons returns the user's methods that compare, and the functions by which a field is sorted or searched.
func (d *digester) comparisons() (all []state.Comparison) {
	for _, name := range comparisonMethods {
		for _, method := range d.MethodsNamed(name) {
			receiver := gotypes.Receiver(method).Obj().Name()
			all = append(all, state.Comparison{Type: d.savedName(method.Pkg(), receiver), Name: receiver + "." + name,
				Hash: d.hashFunction(method)})
		}
	}

	for _, s := range d.sortings() {
		all = append(all, state.Comparison{Name: state.SorterName(s.field.Name()), Hash: s.hash})
	}
	return append(all, d.searchComparisons()...)
}

// selectedField returns the field f of an expression such as s.f or s.f[key], or nil.
func (s *Source) selectedField(e ast.Expr) *types.Var {
	if v, ok := s.Info.Uses[gosource.NameOf(e)].(*types.Var); ok && v.IsField() {
		return v
	}
	return nil
}

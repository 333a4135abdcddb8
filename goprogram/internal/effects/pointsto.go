package effects

import (
	"go/types"
	"maps"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// location is an abstract memory location of the points-to analysis, as one function sees it. The analysis is
// field-insensitive: a struct and its fields are one location. The zero location is all memory that the function has no
// name for, such as a library's variables.
type location struct {
	// value is a parameter, a captured variable or a package variable, or else the instruction that has allocated fresh
	// memory.
	value ssa.Value
	// deep is set if the location is all memory that is reachable from value by one load or more, in place of the
	// memory that value points to. Fresh memory is never deep: funcAnalysis.contents has the locations that it refers
	// to.
	deep bool
}

// isFresh reports whether the function has allocated the memory itself, or got it from a call that did.
func (loc location) isFresh() bool {
	_, isInstruction := loc.value.(ssa.Instruction)
	return isInstruction
}

// pointsToSet has the locations that a value may refer to, each with the certainty that it does.
type pointsToSet map[location]Certainty

// add adds the locations of other, with their answers capped at certainty. It reports whether o has changed.
func (o pointsToSet) add(other pointsToSet, certainty Certainty) (changed bool) {
	for loc, answer := range other {
		if answer = min(answer, certainty); answer > o[loc] {
			o[loc] = answer
			changed = true
		}
	}
	return changed
}

// pointsToTable has a points-to set for each SSA value, or for the contents of each allocation.
type pointsToTable map[ssa.Value]pointsToSet

// merge adds o to the set of v in t, and sets f.changed if that set has grown.
func (f *funcAnalysis) merge(t pointsToTable, v ssa.Value, o pointsToSet, certainty Certainty) {
	if len(o) == 0 {
		return
	}
	if t[v] == nil {
		t[v] = pointsToSet{}
	}
	f.changed = t[v].add(o, certainty) || f.changed
}

// addPointsTo records that v may refer to the locations o. A number or a string refers to nothing that can change.
func (f *funcAnalysis) addPointsTo(v ssa.Value, o pointsToSet, certainty Certainty) {
	if !gotypes.Is[*types.Basic](v.Type()) {
		f.merge(f.values, v, o, certainty)
	}
}

// pointsTo returns the points-to set of v so far. A variable or an allocation is its own location.
func (f *funcAnalysis) pointsTo(v ssa.Value) pointsToSet {
	switch v.(type) {
	case *ssa.Parameter, *ssa.FreeVar, *ssa.Global, *ssa.Alloc, *ssa.MakeMap, *ssa.MakeSlice, *ssa.MakeChan:
		return pointsToSet{{value: v}: Yes}
	}
	return f.values[v]
}

// mutablePointsTo returns the locations that other code can change if it gets v: none if the type of v is immutable.
func (f *funcAnalysis) mutablePointsTo(v ssa.Value) pointsToSet {
	if IsImmutable(unboxed(v).Type()) {
		return nil
	}
	return f.pointsTo(v)
}

// unboxed returns the value that was converted to the interface v, or else v.
func unboxed(v ssa.Value) ssa.Value {
	switch v := v.(type) {
	case *ssa.MakeInterface:
		return v.X
	case *ssa.ChangeInterface:
		return unboxed(v.X)
	}
	return v
}

// load returns the points-to set of a value that is read from the locations o.
func (f *funcAnalysis) load(o pointsToSet) pointsToSet {
	loaded := pointsToSet{}
	for loc, answer := range o {
		if loc.isFresh() {
			loaded.add(f.contents[loc.value], answer)
		} else {
			loaded.add(pointsToSet{{value: loc.value, deep: true}: answer}, Yes)
		}
	}
	return loaded
}

// reachable returns the transitive closure of o under load.
func (f *funcAnalysis) reachable(o pointsToSet) pointsToSet {
	all := maps.Clone(o)
	for all.add(f.load(all), Yes) {
	}
	return all
}

// certaintyOf returns how sure it is that a later load from the same location reads the stored value.
//
// The fields and elements of fresh memory are not told apart, and the copy of a struct often gets a map of its own
// before that map is written. So only a variable that is assigned once is certain. SSA keeps captured variables, and
// parameters that are structs, in such variables.
func certaintyOf(store *ssa.Store) Certainty {
	_, isVariable := store.Addr.(*ssa.Alloc)
	_, isParameter := store.Val.(*ssa.Parameter)
	isStruct := gotypes.IsStruct(store.Val.Type())
	switch {
	case !isVariable, isStruct && !isParameter:
		return Unknown
	case countStores(store.Addr) == 1:
		return Yes
	case isStruct:
		return Unknown
	}
	return Likely
}

// countStores counts the stores to an address and to its fields.
func countStores(address ssa.Value) (n int) {
	for _, use := range *address.Referrers() {
		if store, ok := use.(*ssa.Store); ok && store.Addr == address {
			n++
		} else if field, ok := use.(*ssa.FieldAddr); ok {
			n += countStores(field)
		}
	}
	return n
}

// IsImmutable reports whether a value of type t refers to no data of the program that can change. A function counts as
// immutable, since an upgrade itself judges the data of closures.
func IsImmutable(t types.Type) bool {
	if isInert(t) || gotypes.IsError(t) || gotypes.IsNamed(t, "time", "Time") {
		return true
	}

	isMutable := func(v *types.Var) bool { return !IsImmutable(v.Type()) }
	switch u := t.Underlying().(type) {
	case *types.Basic, *types.Signature:
		return true
	case *types.Array:
		return IsImmutable(u.Elem())
	case *types.Struct:
		return !slices.ContainsFunc(slices.Collect(u.Fields()), isMutable)
	}
	return false
}

// isInert reports whether the usual methods of t, or of the type that it points to, change no data of the program. It
// errs towards a reader for the few that configure such a value, as Logger.SetPrefix does.
func isInert(t types.Type) bool {
	name := gotypes.QualifiedName(gotypes.WithoutPointer(t))
	return state.Inert(name) || slices.Contains(readOnlyTypes, name)
}

// readOnlyTypes has the types that isInert accepts besides those of state.Inert.
var readOnlyTypes = []string{"sync.Once", "time.Location", "regexp.Regexp", "text/template.Template", "log.Logger",
	"log/slog.Logger"}

package effects

import (
	"go/types"
	"maps"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// root names memory from within one function. Its value is a parameter, a captured variable or a package variable, or
// else the instruction that has made new memory. The zero root is memory that the function has no name for.
type root struct {
	value ssa.Value
	// deep stands for all that is reachable from the memory, in place of the memory itself. New memory is never deep:
	// flow.contents has the roots that it refers to.
	deep bool
}

// isNew reports whether the function has made the memory itself.
func (r root) isNew() bool {
	_, isInstruction := r.value.(ssa.Instruction)
	return isInstruction
}

// origins has the memory that a value may refer to.
type origins map[root]Answer

// add adds other, with no answer above limit. It reports whether o has changed.
func (o origins) add(other origins, limit Answer) (grown bool) {
	for r, answer := range other {
		if answer = min(answer, limit); answer > o[r] {
			o[r] = answer
			grown = true
		}
	}
	return grown
}

// table has the origins of values, or of the contents of new memory.
type table map[ssa.Value]origins

func (f *flow) merge(t table, v ssa.Value, o origins, limit Answer) {
	if len(o) == 0 {
		return
	}
	if t[v] == nil {
		t[v] = origins{}
	}
	f.grown = t[v].add(o, limit) || f.grown
}

// refer notes that v may refer to o. A number or a string refers to nothing that can change.
func (f *flow) refer(v ssa.Value, o origins, limit Answer) {
	if !gotypes.Is[*types.Basic](v.Type()) {
		f.merge(f.values, v, o, limit)
	}
}

func (f *flow) originsOf(v ssa.Value) origins {
	switch v.(type) {
	case *ssa.Parameter, *ssa.FreeVar, *ssa.Global, *ssa.Alloc, *ssa.MakeMap, *ssa.MakeSlice, *ssa.MakeChan:
		return origins{{value: v}: Yes}
	}
	return f.values[v]
}

// shared returns the origins that other code can change if it gets v.
func (f *flow) shared(v ssa.Value) origins {
	if IsImmutable(unboxed(v).Type()) {
		return nil
	}
	return f.originsOf(v)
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

// load returns the origins of a value that is read from the memory o.
func (f *flow) load(o origins) origins {
	loaded := origins{}
	for r, answer := range o {
		if r.isNew() {
			loaded.add(f.contents[r.value], answer)
		} else {
			loaded.add(origins{{value: r.value, deep: true}: answer}, Yes)
		}
	}
	return loaded
}

// reachable returns o and all the memory that it leads to.
func (f *flow) reachable(o origins) origins {
	all := maps.Clone(o)
	for all.add(f.load(all), Yes) {
	}
	return all
}

// certaintyOf returns how sure it is that a later load from the same memory reads the stored value.
//
// The fields and elements of new memory are not told apart, and a copy often gets a map of its own before that is
// written. So only a variable that is assigned once is certain. SSA keeps captured variables, and parameters that are
// structs, in such memory.
func certaintyOf(store *ssa.Store) Answer {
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

var readOnlyTypes = []string{"sync.Once", "time.Location", "regexp.Regexp", "text/template.Template", "log.Logger",
	"log/slog.Logger"}

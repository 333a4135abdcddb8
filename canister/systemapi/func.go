package systemapi

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister/program"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
)

// Func is one function that a canister may import.
type Func struct {
	Module, Name string
	Type         program.FuncType
	Allowed      Occasion // the kinds of execution that may call it; in others it traps
	changed      Occasion // replaces Allowed from rule set changedRules on

	// call takes the parameters as raw bits, one word each, and returns the result likewise. An error is a Trap or a
	// host failure.
	call func(h *Host, args []uint64) (uint64, error)
}

// row describes a host function in this package's tables. Its type has one letter per value: i is i32, I is i64, f is
// f32, F is f64, and p is an address or size of the module's address width. So "ppI:i" takes two sizes and an i64, and
// returns an i32.
type row struct {
	name, typ string
	allowed   Occasion
	call      func(h *Host, args []uint64) (uint64, error)
}

// Trap stops an execution with a text that is the same on every replica.
type Trap string

func (t Trap) Error() string { return string(t) }

func trapf(format string, args ...any) error { return Trap(frozen.Sprintf(format, args...)) }

// ErrOutOfFuel is returned by a host function whose cost exceeds the remaining fuel.
const ErrOutOfFuel = Trap("out of fuel")

// MaxParams bounds the parameters of a host function.
const MaxParams = 16

// narrow holds the host functions for modules with a 32-bit memory or none, and wide those for modules with a 64-bit
// memory. The WASI and AssemblyScript functions are only in narrow.
var (
	narrow = newTable(false, map[string][]row{"ic0": slices.Concat(ic0Funcs, ic0NarrowFuncs), wasiModule: wasiFuncs, envModule: slices.Concat(envFuncs, emscriptenFuncs)})
	wide   = newTable(true, map[string][]row{"ic0": ic0Funcs, envModule: emscriptenFuncs})
)

type importName struct{ module, name string }

type table struct {
	funcs []*Func
	index map[importName]*Func
}

func newTable(wide bool, modules map[string][]row) table {
	t := table{index: make(map[importName]*Func)}
	for module, rows := range modules {
		for _, r := range rows {
			f := &Func{module, r.name, signature(r.typ, wide), r.allowed, r.allowed, r.call}
			if changed, ok := changedOccasions[r.name]; ok && module == "ic0" {
				f.changed = changed
			}
			key := importName{module, r.name}
			if t.index[key] != nil {
				panic(fmt.Sprintf("systemapi: %s.%s is defined twice", module, r.name))
			}
			t.index[key] = f
			t.funcs = append(t.funcs, f)
		}
	}
	slices.SortFunc(t.funcs, func(a, b *Func) int {
		return cmp.Or(cmp.Compare(a.Module, b.Module), cmp.Compare(a.Name, b.Name))
	})
	return t
}

func tableOf(isWide bool) *table {
	if isWide {
		return &wide
	}
	return &narrow
}

// Funcs returns all host functions, in a fixed order: those for modules with a 64-bit memory if wide is set, and
// otherwise those for 32-bit modules. The slice must not be changed.
func Funcs(wide bool) []*Func { return tableOf(wide).funcs }

// ImportType returns the type of a host function, or false if there is no such function.
func ImportType(module, name string, wide bool) (program.FuncType, bool) {
	f := tableOf(wide).index[importName{module, name}]
	if f == nil {
		return program.FuncType{}, false
	}
	return f.Type, true
}

// Imports returns a function like ImportType that knows only the host functions available under the given rule set.
func Imports(rules uint64) func(module, name string, wide bool) (program.FuncType, bool) {
	return func(module, name string, wide bool) (program.FuncType, bool) {
		if rules < addedIn(module, name) {
			return program.FuncType{}, false
		}
		return ImportType(module, name, wide)
	}
}

// addedIn returns the rule set that added a host function, or 0 for the original ones.
func addedIn(module, name string) uint64 {
	switch {
	case isEmscripten(module, name):
		return emscriptenRules
	case module == "ic0" && (name == "subnet_self_node_count" || name == "cost_http_request_v2"):
		return alignedRules
	}
	return 0
}

// ImportWaits reports whether the named host function can sleep, which advances the canister's clock.
func ImportWaits(module, name string) bool { return module == wasiModule && name == "poll_oneoff" }

func signature(s string, wide bool) (t program.FuncType) {
	letters := map[rune]program.ValType{'i': program.I32, 'I': program.I64, 'f': program.F32, 'F': program.F64, 'p': program.I32}
	if wide {
		letters['p'] = program.I64
	}
	list := &t.Params
	for _, c := range s {
		if c == ':' {
			list = &t.Results
			continue
		}
		v, ok := letters[c]
		if !ok {
			panic(frozen.Sprintf("systemapi: signature %q", s))
		}
		*list = append(*list, v)
	}
	return t
}

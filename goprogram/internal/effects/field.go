package effects

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// State reports whether a field belongs to the state that the caller cares about, such as the replicated one. Data is
// state if all fields on the way to it are.
type State func(field *types.Var) bool

// has reports whether all fields are state.
func (s State) has(fields []*types.Var) bool {
	return !slices.ContainsFunc(fields, func(f *types.Var) bool { return !s(f) })
}

// WrittenFields reports whether a method is at least Likely to write state through its receiver, and returns the
// fields on the way to its writes. It does not follow the calls of the functions in except.
func (g *Graph) WrittenFields(method *ast.FuncDecl, state State, except ...*types.Func) ([]*types.Var, bool) {
	w := &fieldWalk{Graph: g, state: state, except: except, seen: map[ssa.Value]bool{}}
	for _, fn := range g.instancesOf(method) {
		w.enter(fn.Params[0])
	}
	return w.fields, w.writes
}

// fieldWalk finds the fields that are written through one variable, in its function and in the callees. Summaries say
// where a write is, but not which fields it concerns. The walk reads a function at most once for each of its
// parameters.
type fieldWalk struct {
	*Graph
	state State
	// except has the functions that the walk does not enter.
	except []*types.Func
	// seen has the parameters and captured variables that the walk has entered.
	seen map[ssa.Value]bool

	// fields has the fields on the access paths to the writes so far.
	fields []*types.Var
	// writes is set once a write of state was found.
	writes bool
}

// enter follows the writes through a parameter or a captured variable.
func (w *fieldWalk) enter(input ssa.Value) {
	declared, _ := input.Parent().Object().(*types.Func)
	if w.seen[input] || declared != nil && slices.Contains(w.except, declared.Origin()) {
		return
	}
	w.seen[input] = true
	w.walk(input, func(*ssa.BasicBlock) bool { return true })
}

// walk follows the writes through input in the wanted blocks of its function.
func (w *fieldWalk) walk(input ssa.Value, wanted func(*ssa.BasicBlock) bool) {
	for pos, instr := range instructions(input.Parent()) {
		if !wanted(instr.Block()) || !w.writesAt(input, pos) {
			continue
		}

		switch instr := instr.(type) {
		case *ssa.Store:
			w.write(input, instr.Addr)
		case *ssa.MapUpdate:
			w.write(input, instr.Map)
		case *ssa.MakeClosure:
			for i, captured := range instr.Fn.(*ssa.Function).FreeVars {
				w.pass(input, instr.Bindings[i], captured)
			}
		case ssa.CallInstruction:
			w.call(input, instr)
		}
	}
}

// writesAt reports whether the summary has a likely write through input at pos. Unlike accessPathsOf, the summary tells
// a copy from the original.
func (w *fieldWalk) writesAt(input ssa.Value, pos token.Pos) bool {
	s := w.summaries[input.Parent()]
	if s == nil {
		return false
	}
	for _, at := range []position{{pos: pos}, {pos: pos, inCall: true}} {
		for c, answer := range s.sites[at] {
			if c.effect == Writes && c.value == input && answer >= Likely {
				return true
			}
		}
	}
	return false
}

// call follows input into the callees with a body, and records the likely write of a builtin or a library.
func (w *fieldWalk) call(input ssa.Value, call ssa.CallInstruction) {
	args := operandsOf(call)
	if _, isBuiltin := call.Common().Value.(*ssa.Builtin); isBuiltin && len(args) > 0 {
		w.write(input, args[0])
		return
	}

	bodies, libraries := w.likelyCallees(call)
	for _, fn := range bodies {
		for i, param := range fn.Params {
			w.pass(input, args[i], param)
		}
	}
	for _, fn := range libraries {
		if changed := w.mutatedArg(fn, args); changed != nil {
			w.write(input, changed)
		}
	}
}

// write records a write to the memory of target, if that is state of input.
func (w *fieldWalk) write(input, target ssa.Value) {
	if w.reaches(input, w.accessPathsOf(target, false)) {
		w.writes = true
	}
}

// pass enters the callee's variable param if its argument arg refers to state of input.
func (w *fieldWalk) pass(input, arg, param ssa.Value) {
	_, isCaptured := param.(*ssa.FreeVar) // arg is then the address of a variable
	if !IsImmutable(arg.Type()) && w.reaches(input, w.accessPathsOf(arg, isCaptured)) {
		w.enter(param)
	}
}

// reaches reports whether the access path that begins at input, if paths has one, leads only through state. If so, it
// records the path's fields.
func (w *fieldWalk) reaches(input ssa.Value, paths []accessPath) bool {
	p := ordered.Find(paths, func(p accessPath) bool { return p.base == input })
	if p.base == nil || !w.state.has(p.fields) {
		return false
	}
	w.fields = ordered.Add(w.fields, p.fields...)
	return true
}

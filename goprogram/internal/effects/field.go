package effects

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// State reports whether a field belongs to the state in question. Data does if all fields on the way to it do.
type State func(field *types.Var) bool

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

// fieldWalk follows the writes through one variable. It reads a function at most once for each of its parameters.
type fieldWalk struct {
	*Graph
	state  State
	except []*types.Func
	seen   map[ssa.Value]bool

	fields []*types.Var
	writes bool
}

// enter follows a parameter or a captured variable.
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

// writesAt reports whether the summary has a likely write through input at pos. Unlike holdersOf, it tells a copy from
// the original.
func (w *fieldWalk) writesAt(input ssa.Value, pos token.Pos) bool {
	s := w.summaries[input.Parent()]
	if s == nil {
		return false
	}
	for _, at := range []place{{pos: pos}, {pos: pos, inCall: true}} {
		for c, answer := range s.sites[at] {
			if c.effect == Writes && c.value == input && answer >= Likely {
				return true
			}
		}
	}
	return false
}

func (w *fieldWalk) call(input ssa.Value, call ssa.CallInstruction) {
	args := operandsOf(call)
	if _, isBuiltin := call.Common().Value.(*ssa.Builtin); isBuiltin && len(args) > 0 {
		w.write(input, args[0])
		return
	}

	bodies, libraries := w.targetsOf(call)
	for _, fn := range bodies {
		for i, param := range fn.Params {
			w.pass(input, args[i], param)
		}
	}
	for _, fn := range libraries {
		if changed := w.changedBy(fn, args); changed != nil {
			w.write(input, changed)
		}
	}
}

func (w *fieldWalk) write(input, target ssa.Value) {
	if w.reaches(input, w.holdersOf(target, false)) {
		w.writes = true
	}
}

// pass follows the callee's variable param if its argument is state of input.
func (w *fieldWalk) pass(input, arg, param ssa.Value) {
	_, isCaptured := param.(*ssa.FreeVar) // arg is then the address of a variable
	if !IsImmutable(arg.Type()) && w.reaches(input, w.holdersOf(arg, isCaptured)) {
		w.enter(param)
	}
}

// reaches reports whether the value with these holders is state of input. If so, it notes the fields between them.
func (w *fieldWalk) reaches(input ssa.Value, holders []holder) bool {
	h := ordered.Find(holders, func(h holder) bool { return h.base == input })
	if h.base == nil || !w.state.has(h.fields) {
		return false
	}
	w.fields = ordered.Add(w.fields, h.fields...)
	return true
}

package effects

import (
	"go/ast"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"
)

// Use says what a method does with a value, such as a replica's ID that its constructor was given. Uses are ordered,
// and the strongest counts.
type Use uint8

const (
	// Unused includes a value that is only logged, ordered against another, or used as an index or a capacity.
	Unused Use = iota
	// Decides means that the value is a string, and that its comparison with a variable guards a write of state.
	Decides
	// Returns means that the method returns the value, or one that is computed from it.
	Returns
	// Stores means that the method writes such a value into the state.
	Stores
)

// Argument is a parameter of a constructor, or a part of one.
type Argument struct {
	// Param is the index of the parameter.
	Param int
	// Fields lead from the parameter to the part, as ID does in config.ID. They are empty for the whole parameter.
	Fields []*types.Var
}

// Tracker is a taint analysis: it follows a value, and the values that are computed from it. It errs towards Unused. It
// loses the taint in a channel, a package variable, an error or the result of most libraries, and it stops at its
// limits.
type Tracker struct {
	*Graph
	state State
	// taintSummaries caches the result of propagate for each tainted input of a function.
	taintSummaries map[taint][]taint
	// steps counts the work so far, for maxSteps.
	steps int
}

const (
	// maxSteps bounds all the work of a Tracker.
	maxSteps = 300_000
	// maxTaints bounds the taints that are propagated for one input of a function, so that the many paths through a
	// tree leave steps for the rest.
	maxTaints = 2000
)

// NewTracker returns a Tracker for which only the given state counts.
func (g *Graph) NewTracker(state State) *Tracker {
	return &Tracker{Graph: g, state: state, taintSummaries: map[taint][]taint{}}
}

// Kept returns the places where a constructor stores an argument in its first result. Each place is the list of fields
// that leads to it, such as [config id] for m.config.id.
func (t *Tracker) Kept(constructor *ast.FuncDecl, a Argument) (places [][]*types.Var) {
	start, ok := pathThrough(a.Fields)
	if !ok {
		return nil
	}

	for _, fn := range t.instancesOf(constructor) {
		for _, out := range t.propagate(taint{value: fn.Params[a.Param], path: start}) {
			isKept := out.value == nil && out.result == 0 && out.path != fieldPath{}
			if isKept && out.kind <= copied {
				places = append(places, out.path.fields())
			}
		}
	}
	return places
}

// UseOf returns what a method does with the value at a place in its receiver, as Kept returns it. A store counts only
// if all fields on the way to its target are state, and isVisible accepts the last of them.
func (t *Tracker) UseOf(method *ast.FuncDecl, place []*types.Var, isVisible State) (use Use) {
	start, _ := pathThrough(place)
	for _, fn := range t.instancesOf(method) {
		for _, out := range t.propagate(taint{value: fn.Params[0], path: start}) {
			fields := out.path.fields()
			isState := t.state.has(fields) && isVisible.has(fields[max(len(fields)-1, 0):])
			switch {
			case out.kind == controlsWrite:
				use = max(use, Decides)
			case out.kind != copied: // an alias or the bool of a comparison is no use
			case out.value == nil: // a result
				use = max(use, Returns)
			case out.value == fn.Params[0] && out.path != start && isState:
				use = Stores
			}
		}
	}
	return use
}

// decidesWrite reports whether some write of state happens for only one outcome of a test.
func (t *Tracker) decidesWrite(test *ssa.If) bool {
	// A block depends on the test if it is dominated by a successor that only the test leads to.
	isConditional := func(b *ssa.BasicBlock) bool {
		return slices.ContainsFunc(test.Block().Succs, func(next *ssa.BasicBlock) bool {
			return len(next.Preds) == 1 && next.Dominates(b)
		})
	}

	t.steps += len(test.Parent().Blocks)
	w := &fieldWalk{Graph: t.Graph, state: t.state, seen: map[ssa.Value]bool{}}
	for _, param := range test.Parent().Params {
		w.walk(param, isConditional)
	}
	for _, captured := range test.Parent().FreeVars {
		w.walk(captured, isConditional)
	}
	return w.writes && w.fields != nil
}

package effects

import (
	"go/ast"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"
)

// Use is the most that a method does with a value.
type Use uint8

const (
	// Unused includes a value that is only logged, ordered against another, or used as an index or a capacity.
	Unused Use = iota
	// Decides is a string whose equality with a variable selects a branch that writes state.
	Decides
	Returns
	Stores
)

// Argument is a parameter of a constructor, or a part of one.
type Argument struct {
	// Param is the index of the parameter, and Fields lead from it to the part.
	Param  int
	Fields []*types.Var
}

// Tracker follows values, and those that are computed from them. It errs towards Unused: it loses a value in a channel,
// a package variable, an error or the result of most libraries, and it stops at its limits.
type Tracker struct {
	*Graph
	state State
	// outputs has the result of follow for each input. That of a recursive call is empty.
	outputs map[fact][]fact
	steps   int
}

const (
	// maxSteps bounds all the work of a Tracker.
	maxSteps = 300_000
	// maxFacts bounds that for one input of a function, so that the many paths through a tree leave steps for the rest.
	maxFacts = 2000
)

// NewTracker returns a Tracker for which only the given state counts.
func (g *Graph) NewTracker(state State) *Tracker {
	return &Tracker{Graph: g, state: state, outputs: map[fact][]fact{}}
}

// Kept returns the places in the first result of a constructor that hold an argument. Each is a list of fields.
func (t *Tracker) Kept(constructor *ast.FuncDecl, a Argument) (places [][]*types.Var) {
	start, ok := pathThrough(a.Fields)
	if !ok {
		return nil
	}

	for _, fn := range t.instancesOf(constructor) {
		for _, out := range t.follow(fact{value: fn.Params[a.Param], path: start}) {
			isKept := out.value == nil && out.result == 0 && out.path != fieldPath{}
			if isKept && out.form <= copied {
				places = append(places, out.path.fields())
			}
		}
	}
	return places
}

// UseOf returns what a method does with the value at a place of Kept in its receiver. A store counts if the fields
// on its way are state, and the last of them is visible.
func (t *Tracker) UseOf(method *ast.FuncDecl, place []*types.Var, isVisible State) (use Use) {
	start, _ := pathThrough(place)
	for _, fn := range t.instancesOf(method) {
		for _, out := range t.follow(fact{value: fn.Params[0], path: start}) {
			fields := out.path.fields()
			isState := t.state.has(fields) && isVisible.has(fields[max(len(fields)-1, 0):])
			switch {
			case out.form == branch:
				use = max(use, Decides)
			case out.form != copied:
			case out.value == nil:
				use = max(use, Returns)
			case out.value == fn.Params[0] && out.path != start && isState:
				use = Stores
			}
		}
	}
	return use
}

// decidesWrite reports whether only one outcome of a test leads to some write of state.
func (t *Tracker) decidesWrite(test *ssa.If) bool {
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

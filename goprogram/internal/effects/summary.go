package effects

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// The effects Writes, Reports and Escapes come from function summaries. A flow-insensitive points-to analysis of one
// function finds which locations it writes, and which escape. A caller applies that summary to its own arguments. For
// recursion, a worklist repeats this until no summary grows.

// position is where an effect happens within a function.
type position struct {
	pos token.Pos
	// inCall is set if a callee has the effect, and not the instruction itself.
	inCall bool
}

// memoryEffect is the effect Writes, Reports or Escapes on one location.
type memoryEffect struct {
	effect Effect
	location
}

// summary describes a function to its callers. None of its locations is fresh memory.
type summary struct {
	// sites has the effects at each position of the function.
	sites map[position]map[memoryEffect]Certainty
	// visible has the effects of all sites that a caller can observe.
	visible map[memoryEffect]Certainty
	// results has the locations that the results may point to.
	results pointsToSet
	// resultContents has the locations that are reachable from a result that is fresh memory.
	resultContents pointsToSet
	// dependents has the functions that have applied this summary. In a recursion they do so before it is complete.
	dependents []*ssa.Function
}

// solve computes the summaries of functions and of all their callees, to a fixed point.
func (g *Graph) solve(functions []*ssa.Function) {
	for _, fn := range functions {
		g.summaryOf(fn)
	}
	for len(g.worklist) > 0 { // this ends, since answers only rise
		fn := g.worklist[0]
		g.worklist = g.worklist[1:]
		g.summarize(fn)
	}
}

// writesIn returns the sites of Writes, Reports and Escapes in n.
func (g *Graph) writesIn(n ast.Node) (sites []Site) {
	functions := g.functionsIn(n)
	g.solve(functions)

	for _, fn := range functions {
		// A literal's effects on captured variables are reported where the closure is created, if they outlive the
		// creator. So of a literal within n, only the effects on package variables count here.
		isNested := fn.Parent() != nil && fn.Syntax() != n && gosource.Has(n, fn.Syntax().Pos())

		for at, changes := range g.summaries[fn].sites {
			for c, answer := range changes {
				_, isGlobal := c.value.(*ssa.Global)
				if gosource.Has(n, at.pos) && (isGlobal || !isNested) {
					sites = append(sites, Site{Effect: c.effect, Answer: answer, Pos: at.pos, InCall: at.inCall,
						Variable: variableOf(c.value)})
				}
			}
		}
	}
	return sites
}

// variableOf returns the parameter or package variable that an SSA value stands for, or nil.
func variableOf(value ssa.Value) (v *types.Var) {
	if named, ok := value.(interface{ Object() types.Object }); ok {
		v, _ = named.Object().(*types.Var)
	}
	return v
}

// summaryOf returns the summary of fn, and computes it on the first call. A recursive call gets the incomplete summary.
func (g *Graph) summaryOf(fn *ssa.Function) *summary {
	if g.summaries[fn] == nil {
		g.summaries[fn] = &summary{sites: map[position]map[memoryEffect]Certainty{},
			visible: map[memoryEffect]Certainty{},
			results: pointsToSet{}, resultContents: pointsToSet{}}
		g.summarize(fn)
	}
	return g.summaries[fn]
}

// summarize analyzes fn until its points-to sets reach a fixed point. If its summary has grown, the dependents go onto
// the worklist.
func (g *Graph) summarize(fn *ssa.Function) {
	f := &funcAnalysis{Graph: g, summary: g.summaries[fn], fn: fn, values: pointsToTable{}, contents: pointsToTable{}}
	visible, results, contents := maps.Clone(f.visible), maps.Clone(f.results), maps.Clone(f.resultContents)

	for f.changed = true; f.changed; {
		f.changed = false
		for pos, instr := range instructions(fn) {
			f.at = position{pos: pos}
			f.step(instr)
		}
	}

	if !maps.Equal(visible, f.visible) || !maps.Equal(results, f.results) || !maps.Equal(contents, f.resultContents) {
		g.worklist = ordered.Add(g.worklist, f.dependents...)
		f.dependents = nil
	}
}

// funcAnalysis is the state of the points-to analysis of one function. It adds to the function's summary.
type funcAnalysis struct {
	*Graph
	*summary
	fn *ssa.Function
	// values has the points-to set of each SSA value.
	values pointsToTable
	// contents has, for each allocation of fresh memory, the locations that the data in it may point to.
	contents pointsToTable
	// at is the position of the current instruction.
	at position
	// changed is set if a points-to set has grown in the current pass over the instructions.
	changed bool
}

// step is the transfer function: it records the effects of one instruction, and the points-to set of its value.
func (f *funcAnalysis) step(instr ssa.Instruction) {
	switch instr := instr.(type) {
	case *ssa.Store:
		f.store(instr.Addr, instr.Val, certaintyOf(instr))
	case *ssa.MapUpdate:
		f.store(instr.Map, instr.Value, Unknown)
		f.addReference(f.pointsTo(instr.Map), f.mutablePointsTo(instr.Key), Unknown)
	case *ssa.Send:
		f.store(instr.Chan, instr.X, Unknown)
	case *ssa.Select:
		for _, s := range instr.States {
			if s.Send != nil {
				f.store(s.Chan, s.Send, Unknown)
			} else {
				f.receive(instr, s.Chan)
			}
		}
	case *ssa.UnOp:
		if instr.Op == token.ARROW {
			f.receive(instr, instr.X)
		} else {
			f.addPointsTo(instr, f.load(f.pointsTo(instr.X)), Yes)
		}
	case *ssa.Lookup:
		f.addPointsTo(instr, f.load(f.pointsTo(instr.X)), Yes)
	case *ssa.Next:
		f.addPointsTo(instr, f.load(f.pointsTo(instr.Iter.(*ssa.Range).X)), Yes)
	case *ssa.Slice:
		if capacity, ok := instr.Max.(*ssa.Const); !ok || capacity.Int64() > 0 { // s[:0:0] begins a copy
			f.addPointsTo(instr, f.pointsTo(instr.X), Yes)
		}
	case *ssa.MakeClosure: // a closure counts as called where it is created
		f.at.inCall = instr.Fn.Parent() == nil // a method value
		f.applySummary(instr.Fn.(*ssa.Function), nil, f.bindingsOf(instr), Yes)
	case ssa.CallInstruction:
		f.call(instr)
	case *ssa.Return:
		for _, result := range instr.Results {
			f.recordReturn(result)
		}
	case ssa.Value: // a conversion, a part or a phi refers to the same memory as its operands
		for _, operand := range instr.(ssa.Instruction).Operands(nil) {
			f.addPointsTo(instr, f.pointsTo(*operand), Yes)
		}
	}
}

// recordEffect records an effect on the locations o at the current position. An effect on fresh memory is dropped.
func (f *funcAnalysis) recordEffect(effect Effect, o pointsToSet, certainty Certainty) {
	for loc, answer := range o {
		if answer = min(answer, certainty); loc.isFresh() || answer == No {
			continue
		}
		if f.sites[f.at] == nil {
			f.sites[f.at] = map[memoryEffect]Certainty{}
		}
		c := memoryEffect{effect: effect, location: loc}
		f.sites[f.at][c] = max(f.sites[f.at][c], answer)

		// Only the function that reaches a package variable names it. Its callers see an effect on the zero location,
		// and no Escapes.
		if _, isGlobal := loc.value.(*ssa.Global); isGlobal {
			c.location = location{}
		}
		if f.isOwn(c.location) || (c.value == nil && effect != Escapes) {
			f.visible[c] = max(f.visible[c], answer)
		}
	}
}

// store records the effects of storing value at an address, in a map or in a channel.
func (f *funcAnalysis) store(address, value ssa.Value, certainty Certainty) {
	// Storing an error only reports a failure, unless it goes into a map or a slice: that is data which the program
	// keeps.
	effect := Writes
	_, isElement := address.(*ssa.IndexAddr)
	if gotypes.IsError(value.Type()) && !isElement && !gotypes.Is[*types.Map](address.Type()) {
		effect = Reports
	}
	f.recordEffect(effect, f.pointsTo(address), Yes)
	f.addReference(f.pointsTo(address), f.mutablePointsTo(value), certainty)
}

// addReference records that the locations holder now refer to the locations held. The analysis tracks the contents only
// of fresh memory, so with any other holder, held escapes.
func (f *funcAnalysis) addReference(holder, held pointsToSet, certainty Certainty) {
	for loc := range holder {
		if loc.isFresh() {
			f.merge(f.contents, loc.value, held, certainty)
		} else {
			f.recordEffect(Escapes, f.reachable(held), Yes)
		}
	}
}

// receive records a receive from a channel.
func (f *funcAnalysis) receive(result, channel ssa.Value) {
	f.recordEffect(Writes, f.pointsTo(channel), Unknown) // it takes an item out, or only waits
	f.addPointsTo(result, f.load(f.pointsTo(channel)), Yes)
}

// recordReturn adds a returned value to the results of the summary.
func (f *funcAnalysis) recordReturn(v ssa.Value) {
	direct := f.mutablePointsTo(v)

	// A library or a client may call a literal or a method, so its result may escape to code outside the source.
	hasUnknownCallers := f.fn.Parent() != nil || f.fn.Signature.Recv() != nil
	if hasUnknownCallers {
		f.recordEffect(Escapes, f.reachable(direct), Unknown)
	}

	for loc, answer := range direct {
		switch _, isGlobal := loc.value.(*ssa.Global); {
		case loc.isFresh():
			held := f.reachable(pointsToSet{loc: answer})
			f.recordEffect(Escapes, held, Yes)
			maps.DeleteFunc(held, func(loc location, _ Certainty) bool { return loc.isFresh() || !f.isOwn(loc) })
			f.resultContents.add(held, Unknown)
		case isGlobal && hasUnknownCallers:
			// The variable has escaped above. If the summary named it, each call through an interface would point to
			// the variables of all implementations.
			f.results.add(pointsToSet{{}: answer}, Yes)
		default:
			f.results.add(pointsToSet{loc: answer}, Yes)
		}
	}
}

// isOwn reports whether loc is a parameter, a captured variable or an allocation of the function under analysis.
func (f *funcAnalysis) isOwn(loc location) bool {
	return loc.value != nil && loc.value.Parent() == f.fn
}

// binder returns the caller's points-to set for a parameter or captured variable of a callee, at one call.
type binder func(ssa.Value) pointsToSet

// bindingsOf binds the captured variables of a closure.
func (f *funcAnalysis) bindingsOf(closure *ssa.MakeClosure) binder {
	return func(v ssa.Value) pointsToSet {
		if i := indexOf(closure.Fn.(*ssa.Function).FreeVars, v); i >= 0 {
			return f.pointsTo(closure.Bindings[i])
		}
		return nil
	}
}

func indexOf[V ssa.Value](list []V, v ssa.Value) int {
	return slices.IndexFunc(list, func(item V) bool { return ssa.Value(item) == v })
}

// applySummary records the effects of a callee in terms of the caller's locations, with their answers capped at
// certainty. Unless result is nil, it also records the points-to set of the result.
func (f *funcAnalysis) applySummary(callee *ssa.Function, result *ssa.Call, bind binder, certainty Certainty) {
	s := f.summaryOf(callee)
	if n := len(s.dependents); n == 0 || s.dependents[n-1] != f.fn {
		s.dependents = append(s.dependents, f.fn)
	}

	// actual translates a location of the callee into those of the caller.
	actual := func(loc location) pointsToSet {
		switch _, isGlobal := loc.value.(*ssa.Global); {
		case isGlobal || loc.value == nil:
			return pointsToSet{loc: Yes}
		case loc.deep:
			return f.reachable(f.load(bind(loc.value)))
		}
		return bind(loc.value)
	}

	for c, answer := range maps.Clone(s.visible) { // in a recursion, recordEffect adds to the map
		f.recordEffect(c.effect, actual(c.location), min(answer, certainty))

		// What escapes in the callee may have been stored in an argument that is fresh memory here, such as a
		// transaction.
		for written := range s.visible {
			if c.effect == Escapes && written.effect == Writes && written.value != nil && written.value != c.value {
				holder := maps.Clone(bind(written.value))
				maps.DeleteFunc(holder, func(loc location, _ Certainty) bool { return !loc.isFresh() })
				f.addReference(holder, actual(c.location), Unknown)
			}
		}
	}

	if result != nil {
		f.addPointsTo(result, pointsToSet{{value: result}: Yes}, Yes)
		for loc, answer := range s.results {
			f.addPointsTo(result, actual(loc), min(answer, certainty))
		}
		for loc, answer := range s.resultContents {
			f.merge(f.contents, result, actual(loc), answer)
		}
	}
}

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

// place is where an instruction stands.
type place struct {
	pos    token.Pos
	inCall bool
}

// change is an effect on memory.
type change struct {
	effect Effect
	root
}

// summary describes a function to its callers. Its roots are not new memory.
type summary struct {
	sites map[place]map[change]Answer
	// changes has those of all sites that a caller can see.
	changes map[change]Answer
	// results has the memory that the results refer to, and held the memory that they lead to through new memory.
	results, held origins
	// users has the functions that have read this summary. In a recursion they do so before it is complete.
	users []*ssa.Function
}

// complete computes the summaries of functions, and of all that they call.
func (g *Graph) complete(functions []*ssa.Function) {
	for _, fn := range functions {
		g.summaryOf(fn)
	}
	for len(g.stale) > 0 { // this ends, since answers only rise
		fn := g.stale[0]
		g.stale = g.stale[1:]
		g.summarize(fn)
	}
}

// writesIn returns the sites of Writes, Reports and Keeps in n.
func (g *Graph) writesIn(n ast.Node) (sites []Site) {
	functions := g.functionsIn(n)
	g.complete(functions)

	for _, fn := range functions {
		// What a literal does to captured variables stands where it is created, if they outlive that function.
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

func variableOf(value ssa.Value) (v *types.Var) {
	if named, ok := value.(interface{ Object() types.Object }); ok {
		v, _ = named.Object().(*types.Var)
	}
	return v
}

func (g *Graph) summaryOf(fn *ssa.Function) *summary {
	if g.summaries[fn] == nil {
		g.summaries[fn] = &summary{sites: map[place]map[change]Answer{}, changes: map[change]Answer{},
			results: origins{}, held: origins{}}
		g.summarize(fn)
	}
	return g.summaries[fn]
}

// summarize reads fn until nothing grows. If its summary has grown, the users of that become stale.
func (g *Graph) summarize(fn *ssa.Function) {
	f := &flow{Graph: g, summary: g.summaries[fn], fn: fn, values: table{}, contents: table{}}
	changes, results, held := maps.Clone(f.changes), maps.Clone(f.results), maps.Clone(f.held)
	for f.grown = true; f.grown; {
		f.grown = false
		for pos, instr := range instructions(fn) {
			f.at = place{pos: pos}
			f.step(instr)
		}
	}

	if !maps.Equal(changes, f.changes) || !maps.Equal(results, f.results) || !maps.Equal(held, f.held) {
		g.stale = ordered.Add(g.stale, f.users...)
		f.users = nil
	}
}

// flow is the state of reading one function.
type flow struct {
	*Graph
	*summary
	fn               *ssa.Function
	values, contents table
	at               place
	grown            bool
}

func (f *flow) step(instr ssa.Instruction) {
	switch instr := instr.(type) {
	case *ssa.Store:
		f.store(instr.Addr, instr.Val, certaintyOf(instr))
	case *ssa.MapUpdate:
		f.store(instr.Map, instr.Value, Unknown)
		f.keep(f.originsOf(instr.Map), f.shared(instr.Key), Unknown)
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
			f.refer(instr, f.load(f.originsOf(instr.X)), Yes)
		}
	case *ssa.Lookup:
		f.refer(instr, f.load(f.originsOf(instr.X)), Yes)
	case *ssa.Next:
		f.refer(instr, f.load(f.originsOf(instr.Iter.(*ssa.Range).X)), Yes)
	case *ssa.Slice:
		if limit, ok := instr.Max.(*ssa.Const); !ok || limit.Int64() > 0 { // s[:0:0] begins a copy
			f.refer(instr, f.originsOf(instr.X), Yes)
		}
	case *ssa.MakeClosure:
		f.at.inCall = instr.Fn.Parent() == nil // a method value
		f.apply(instr.Fn.(*ssa.Function), nil, f.bindingsOf(instr), Yes)
	case ssa.CallInstruction:
		f.call(instr)
	case *ssa.Return:
		for _, result := range instr.Results {
			f.leave(result)
		}
	case ssa.Value: // a conversion, a part or a choice refers to the same memory as its operands
		for _, operand := range instr.(ssa.Instruction).Operands(nil) {
			f.refer(instr, f.originsOf(*operand), Yes)
		}
	}
}

// note notes an effect on the memory o, unless that is new.
func (f *flow) note(effect Effect, o origins, limit Answer) {
	for r, answer := range o {
		if answer = min(answer, limit); r.isNew() || answer == No {
			continue
		}
		if f.sites[f.at] == nil {
			f.sites[f.at] = map[change]Answer{}
		}
		c := change{effect: effect, root: r}
		f.sites[f.at][c] = max(f.sites[f.at][c], answer)

		// A package variable is named only by the code that reaches it. To callers it is some other memory.
		if _, isGlobal := r.value.(*ssa.Global); isGlobal {
			c.root = root{}
		}
		if f.isOwn(c.root) || c.value == nil && effect != Keeps {
			f.changes[c] = max(f.changes[c], answer)
		}
	}
}

func (f *flow) store(address, value ssa.Value, certainty Answer) {
	// An error in a map or a slice is a record that the program keeps.
	effect := Writes
	_, isElement := address.(*ssa.IndexAddr)
	if gotypes.IsError(value.Type()) && !isElement && !gotypes.Is[*types.Map](address.Type()) {
		effect = Reports
	}
	f.note(effect, f.originsOf(address), Yes)
	f.keep(f.originsOf(address), f.shared(value), certainty)
}

// keep notes that the memory holder now refers to held.
func (f *flow) keep(holder, held origins, certainty Answer) {
	for r := range holder {
		if r.isNew() {
			f.merge(f.contents, r.value, held, certainty)
		} else {
			f.note(Keeps, f.reachable(held), Yes)
		}
	}
}

func (f *flow) receive(result, channel ssa.Value) {
	f.note(Writes, f.originsOf(channel), Unknown) // it may only wait
	f.refer(result, f.load(f.originsOf(channel)), Yes)
}

// leave notes that v is returned.
func (f *flow) leave(v ssa.Value) {
	direct := f.shared(v)
	isOpen := f.fn.Parent() != nil || f.fn.Signature.Recv() != nil
	if isOpen { // a library or a client may call a literal or a method, so not all uses of the result are in the source
		f.note(Keeps, f.reachable(direct), Unknown)
	}

	for r, answer := range direct {
		switch _, isGlobal := r.value.(*ssa.Global); {
		case r.isNew():
			held := f.reachable(origins{r: answer})
			f.note(Keeps, held, Yes)
			maps.DeleteFunc(held, func(r root, _ Answer) bool { return r.isNew() || !f.isOwn(r) })
			f.held.add(held, Unknown)
		case isGlobal && isOpen: // it counts as kept, and each caller of an interface would get those of all its methods
			f.results.add(origins{{}: answer}, Yes)
		default:
			f.results.add(origins{r: answer}, Yes)
		}
	}
}

// isOwn reports whether r belongs to the function that is being read.
func (f *flow) isOwn(r root) bool { return r.value != nil && r.value.Parent() == f.fn }

// binder returns the origins that a parameter or captured variable of a callee has at one call.
type binder func(ssa.Value) origins

// bindingsOf binds the captured variables of a closure.
func (f *flow) bindingsOf(closure *ssa.MakeClosure) binder {
	return func(v ssa.Value) origins {
		if i := indexOf(closure.Fn.(*ssa.Function).FreeVars, v); i >= 0 {
			return f.originsOf(closure.Bindings[i])
		}
		return nil
	}
}

func indexOf[V ssa.Value](list []V, v ssa.Value) int {
	return slices.IndexFunc(list, func(item V) bool { return ssa.Value(item) == v })
}

// apply notes the changes of a callee, and the origins of its result unless that is nil. No answer exceeds limit.
func (f *flow) apply(callee *ssa.Function, result *ssa.Call, bind binder, limit Answer) {
	s := f.summaryOf(callee)
	if n := len(s.users); n == 0 || s.users[n-1] != f.fn {
		s.users = append(s.users, f.fn)
	}

	actual := func(r root) origins {
		switch _, isGlobal := r.value.(*ssa.Global); {
		case isGlobal || r.value == nil:
			return origins{r: Yes}
		case r.deep:
			return f.reachable(f.load(bind(r.value)))
		}
		return bind(r.value)
	}

	for c, answer := range maps.Clone(s.changes) { // in a recursion, note adds to it
		f.note(c.effect, actual(c.root), min(answer, limit))

		// The callee may have stored what it keeps in new memory of ours, such as a transaction.
		for written := range s.changes {
			if c.effect == Keeps && written.effect == Writes && written.value != nil && written.value != c.value {
				holder := maps.Clone(bind(written.value))
				maps.DeleteFunc(holder, func(r root, _ Answer) bool { return !r.isNew() })
				f.keep(holder, actual(c.root), Unknown)
			}
		}
	}

	if result != nil {
		f.refer(result, origins{{value: result}: Yes}, Yes)
		for r, answer := range s.results {
			f.refer(result, actual(r), min(answer, limit))
		}
		for r, answer := range s.held {
			f.merge(f.contents, result, actual(r), answer)
		}
	}
}

package effects

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/library"
)

// external has the effects that need no points-to analysis: it does not matter which lock is taken, or which file is
// read. Code has such an effect if the call graph leads from it to an operation with that effect.
const external = Locks | Files | Clock | Randomness

// externalWalk searches the call graph breadth-first for external effects.
type externalWalk struct {
	*Graph
	queue []visit
	// seen has the highest certainty with which each function has been queued.
	seen map[*ssa.Function]Certainty
	// encoded has the highest certainty with which each type has been passed to reachEncoders.
	encoded map[types.Type]Certainty
	// sites is the result so far.
	sites []Site
}

// visit is a function in the queue of the search.
type visit struct {
	fn *ssa.Function
	// part, unless it is nil, limits the visit to the instructions within this node.
	part ast.Node
	// from says how the function was reached.
	from route
}

// route says where and how surely code was reached.
type route struct {
	// pos is the position of the instruction. A synthetic wrapper has no positions, and uses that of its caller.
	pos token.Pos
	// certainty is the lowest certainty of the calls on the way. It caps the answers of the sites.
	certainty Certainty
}

func (r route) atMost(certainty Certainty) route {
	return route{pos: r.pos, certainty: min(r.certainty, certainty)}
}

// externalSites returns the sites of the external effects that code reaches.
func (g *Graph) externalSites(code []ast.Node) []Site {
	w := &externalWalk{Graph: g, seen: map[*ssa.Function]Certainty{}, encoded: map[types.Type]Certainty{}}
	for _, n := range code {
		for _, fn := range g.functionsIn(n) {
			w.queue = append(w.queue, visit{fn: fn, part: n, from: route{pos: fn.Pos(), certainty: Yes}})
		}
	}

	for ; len(w.queue) > 0; w.queue = w.queue[1:] {
		v := w.queue[0]
		for pos, instr := range instructions(v.fn) {
			if v.part == nil || gosource.Has(v.part, pos) {
				w.step(route{pos: cmp.Or(pos, v.from.pos), certainty: v.from.certainty}, instr)
			}
		}
	}
	return w.sites
}

// step records the effects of one instruction, and queues the functions that it mentions or may call.
func (w *externalWalk) step(at route, instr ssa.Instruction) {
	w.reach(at, mentionedBy(instr)...)
	switch instr := instr.(type) {
	case *ssa.Send, *ssa.Select:
		w.add(at, Locks, nil)
	case *ssa.UnOp:
		if instr.Op == token.ARROW {
			w.add(at, Locks, nil)
		} else if v, ok := instr.X.(*ssa.Global); ok && v.String() == "crypto/rand.Reader" {
			w.add(at, Randomness, nil)
		}
	case ssa.CallInstruction:
		if !w.call(at, instr) {
			w.add(at.atMost(Unknown), external, nil)
		}
	}
}

// add records a site. fn is the library's function that has the effect, or nil.
func (w *externalWalk) add(at route, effect Effect, fn *types.Func) {
	w.sites = append(w.sites, Site{Effect: effect, Answer: at.certainty, Pos: at.pos, Callee: fn})
}

// call queues the callees of a call, and the methods that a library among them may call back. It returns false if the
// call may run a function value whose code is not in the source, which may have any effect.
func (w *externalWalk) call(at route, call ssa.CallInstruction) bool {
	common, callees := call.Common(), w.calleesOf(call)
	if callees == nil && !common.IsInvoke() {
		return !isOpaqueFunc(common.Value)
	}

	var libraries []*types.Func
	for _, c := range callees {
		if common.StaticCallee() == nil { // step has queued a static callee
			w.reach(at.atMost(c.certainty), c.Function)
		}
		if fn := bodylessFunc(c.Function); fn != nil {
			libraries = append(libraries, fn)
		}
	}

	// A library's interface may hold its own types besides the user's.
	if common.IsInvoke() && (callees == nil || !w.Owns(common.Method.Pkg())) {
		w.addLibrary(at, common.Method)
		libraries = append(libraries, common.Method)
	}
	if libraries == nil {
		return true
	}

	// A library may call the functions that it gets, and the methods of its other arguments.
	for _, arg := range common.Args {
		if boxed, ok := arg.(*ssa.MakeInterface); ok {
			required := types.NewMethodSet(arg.Type())
			w.reach(at, w.methodsOf(boxed.X.Type(), func(name string) bool { return required.Lookup(nil, name) != nil })...)
		}
		if slices.ContainsFunc(libraries, mayEncode) {
			w.reachEncoders(at, unboxed(arg).Type())
		}
	}
	return !slices.ContainsFunc(common.Args, isOpaqueFunc)
}

// isOpaqueFunc reports whether v is a function value that was loaded from memory or passed in by a caller. The code of
// any other function value was queued where it is mentioned.
func isOpaqueFunc(v ssa.Value) bool {
	switch v.(type) {
	case *ssa.Function, *ssa.Builtin, *ssa.MakeClosure, *ssa.ChangeType, *ssa.Call, *ssa.Const:
		return false
	}
	return gotypes.Is[*types.Signature](v.Type())
}

// reach records the effects of the functions without a body, and queues the others. A function is queued again if it is
// reached with a higher certainty.
func (w *externalWalk) reach(at route, functions ...*ssa.Function) {
	for _, fn := range functions {
		isInitializer := fn.Pkg != nil && fn == fn.Pkg.Func("init")
		if declared := bodylessFunc(fn); declared != nil {
			w.addLibrary(at, declared)
		} else if !isInitializer && w.seen[fn] < at.certainty {
			w.seen[fn] = at.certainty
			w.queue = append(w.queue, visit{fn: fn, from: at})
		}
	}
}

// addLibrary records a site for each external effect of a function without a body. Sites drops those with the answer
// No.
func (w *externalWalk) addLibrary(at route, fn *types.Func) {
	for _, effect := range []Effect{Locks, Files, Clock, Randomness} {
		w.add(at.atMost(w.OfLibrary(effect, fn)), effect, fn)
	}
}

// encodingMethod matches the methods that a codec calls on the values that it is given. It may err both ways: a codec
// calls only its own, and may have others.
var encodingMethod = regexp.MustCompile(`^(Marshal[A-Z]?\w*|GobEncode|CodecEncodeSelf|EncodeMsgpack|WriteTo)$`)

// mayEncode reports whether fn may call an encodingMethod of its arguments. Printing and logging do not.
func mayEncode(fn *types.Func) bool {
	path := pathOf(fn)
	return library.Of(path).Is(library.Codec) ||
		path != "fmt" && !isReporter(fn) && !library.Of(path).Is(library.Errors) && !onlyReads(fn)
}

// reachEncoders queues the user's encoding methods of t and of the types within it. An interface may hold any type in
// the scope that implements it.
func (w *externalWalk) reachEncoders(at route, t types.Type) {
	if w.encoded[t] >= at.certainty {
		return
	}
	w.encoded[t] = at.certainty

	if named, ok := types.Unalias(t).(*types.Named); ok && w.Owns(named.Obj().Pkg()) {
		w.reach(at, w.methodsOf(types.NewPointer(named), encodingMethod.MatchString)...)
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for f := range u.Fields() {
			w.reachEncoders(at, f.Type())
		}
	case interface{ Elem() types.Type }:
		w.reachEncoders(at, u.Elem())
	case *types.Interface:
		for _, held := range w.typesInScope() {
			if types.Implements(types.NewPointer(held), u) {
				w.reachEncoders(at.atMost(Unknown), held)
			}
		}
	}
}

// typesInScope returns the user's types that the scope mentions.
func (g *Graph) typesInScope() []types.Type {
	if g.mentionedTypes == nil {
		for _, o := range g.Uses(g.scope...) {
			if _, isType := o.(*types.TypeName); isType && g.Owns(o.Pkg()) {
				g.mentionedTypes = ordered.Add(g.mentionedTypes, o.Type())
			}
		}
	}
	return g.mentionedTypes
}

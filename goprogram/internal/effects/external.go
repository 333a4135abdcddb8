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

// outside are the effects that need no variable: it does not matter which lock is taken, or which file is read.
const outside = Locks | Files | Clock | Randomness

// walk visits the code that some nodes reach, the nearest first.
type walk struct {
	*Graph
	queue []visit
	// seen and encoded have the highest limit with which a function or a type has been reached.
	seen    map[*ssa.Function]Answer
	encoded map[types.Type]Answer
	sites   []Site
}

// visit is a function to read.
type visit struct {
	fn *ssa.Function
	// part limits it to the instructions in a node, unless it is nil.
	part ast.Node
	from route
}

// route says where and how surely code was reached. A wrapper has no positions of its own.
type route struct {
	pos   token.Pos
	limit Answer
}

func (r route) atMost(limit Answer) route { return route{pos: r.pos, limit: min(r.limit, limit)} }

// outsideOf returns the sites of the outside effects that code reaches.
func (g *Graph) outsideOf(code []ast.Node) []Site {
	w := &walk{Graph: g, seen: map[*ssa.Function]Answer{}, encoded: map[types.Type]Answer{}}
	for _, n := range code {
		for _, fn := range g.functionsIn(n) {
			w.queue = append(w.queue, visit{fn: fn, part: n, from: route{pos: fn.Pos(), limit: Yes}})
		}
	}

	for ; len(w.queue) > 0; w.queue = w.queue[1:] {
		v := w.queue[0]
		for pos, instr := range instructions(v.fn) {
			if v.part == nil || gosource.Has(v.part, pos) {
				w.step(route{pos: cmp.Or(pos, v.from.pos), limit: v.from.limit}, instr)
			}
		}
	}
	return w.sites
}

func (w *walk) step(at route, instr ssa.Instruction) {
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
			w.add(at.atMost(Unknown), outside, nil)
		}
	}
}

func (w *walk) add(at route, effect Effect, fn *types.Func) {
	w.sites = append(w.sites, Site{Effect: effect, Answer: at.limit, Pos: at.pos, Callee: fn})
}

// call follows a call. It returns false if that may run a function value whose code is not in the source.
func (w *walk) call(at route, call ssa.CallInstruction) bool {
	common, callees := call.Common(), w.calleesOf(call)
	if callees == nil && !common.IsInvoke() {
		return !isStored(common.Value)
	}

	var libraries []*types.Func
	for _, c := range callees {
		if common.StaticCallee() == nil { // step has reached any other
			w.reach(at.atMost(c.limit), c.Function)
		}
		if fn := withoutBody(c.Function); fn != nil {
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
	return !slices.ContainsFunc(common.Args, isStored)
}

// isStored reports whether v is a function that comes from memory or from a caller. The code of any other has been
// reached where it is mentioned.
func isStored(v ssa.Value) bool {
	switch v.(type) {
	case *ssa.Function, *ssa.Builtin, *ssa.MakeClosure, *ssa.ChangeType, *ssa.Call, *ssa.Const:
		return false
	}
	return gotypes.Is[*types.Signature](v.Type())
}

func (w *walk) reach(at route, functions ...*ssa.Function) {
	for _, fn := range functions {
		isInitializer := fn.Pkg != nil && fn == fn.Pkg.Func("init")
		if declared := withoutBody(fn); declared != nil {
			w.addLibrary(at, declared)
		} else if !isInitializer && w.seen[fn] < at.limit {
			w.seen[fn] = at.limit
			w.queue = append(w.queue, visit{fn: fn, from: at})
		}
	}
}

func (w *walk) addLibrary(at route, fn *types.Func) {
	for _, effect := range []Effect{Locks, Files, Clock, Randomness} {
		w.add(at.atMost(w.OfLibrary(effect, fn)), effect, fn)
	}
}

// encodingMethod matches the methods that a codec calls on the values that it is given. It may err both ways: a codec
// calls only its own, and may have others.
var encodingMethod = regexp.MustCompile(`^(Marshal[A-Z]?\w*|GobEncode|CodecEncodeSelf|EncodeMsgpack|WriteTo)$`)

// mayEncode reports whether fn may call those methods. Printing and logging do not.
func mayEncode(fn *types.Func) bool {
	path := pathOf(fn)
	return library.Of(path).Is(library.Codec) ||
		path != "fmt" && !isReporter(fn) && !library.Of(path).Is(library.Errors) && !onlyReads(fn)
}

// reachEncoders reaches the user's encoding methods of t and of the types within it.
func (w *walk) reachEncoders(at route, t types.Type) {
	if w.encoded[t] >= at.limit {
		return
	}
	w.encoded[t] = at.limit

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
	if g.mentioned == nil {
		for _, o := range g.Uses(g.scope...) {
			if _, isType := o.(*types.TypeName); isType && g.Owns(o.Pkg()) {
				g.mentioned = ordered.Add(g.mentioned, o.Type())
			}
		}
	}
	return g.mentioned
}

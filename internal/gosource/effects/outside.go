package effects

import (
	"cmp"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/internal/gosource"
	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
	"github.com/lockstep-raft/lockstep/internal/library"
)

// outside are the effects that need no variable: it does not matter which lock is taken, or which file is read.
const outside = Locks | Files | Clock | Randomness

// walk visits the code that some nodes reach, the nearest first.
type walk struct {
	*Graph
	queue   []visit
	seen    map[*ssa.Function]bool
	encoded map[types.Type]bool
	sites   []Site
}

// visit is a function to read.
type visit struct {
	fn *ssa.Function
	// part limits it to the instructions in a node, unless it is nil.
	part ast.Node
	// from is where it was reached. A wrapper has no positions of its own.
	from token.Pos
}

// outsideOf returns the sites of the outside effects that code reaches.
func (g *Graph) outsideOf(code []ast.Node) []Site {
	w := &walk{Graph: g, seen: map[*ssa.Function]bool{}, encoded: map[types.Type]bool{}}
	for _, n := range code {
		for _, fn := range g.functionsIn(n) {
			w.queue = append(w.queue, visit{fn: fn, part: n})
		}
	}

	for ; len(w.queue) > 0; w.queue = w.queue[1:] {
		v := w.queue[0]
		for pos, instr := range instructions(v.fn) {
			if v.part == nil || gosource.Has(v.part, pos) {
				w.step(cmp.Or(pos, v.from, v.fn.Pos()), instr)
			}
		}
	}
	return w.sites
}

func (w *walk) step(pos token.Pos, instr ssa.Instruction) {
	add := func(effect Effect, answer Answer) {
		w.sites = append(w.sites, Site{Effect: effect, Answer: answer, Pos: pos})
	}

	w.reach(pos, mentionedBy(instr))
	switch instr := instr.(type) {
	case *ssa.Send, *ssa.Select:
		add(Locks, Yes)
	case *ssa.UnOp:
		if instr.Op == token.ARROW {
			add(Locks, Yes)
		} else if v, ok := instr.X.(*ssa.Global); ok && v.String() == "crypto/rand.Reader" {
			add(Randomness, Yes)
		}
	case ssa.CallInstruction:
		if !w.call(pos, instr) {
			add(outside, Unknown)
		}
	}
}

// call follows a call. It returns false if that may run a function value whose code is not in the source.
func (w *walk) call(pos token.Pos, call ssa.CallInstruction) bool {
	common, callees := call.Common(), w.calleesOf(call)
	if common.StaticCallee() == nil { // step has reached any other
		w.reach(pos, callees)
	}

	// A library's interface may hold its own types besides the user's.
	if common.IsInvoke() && (callees == nil || !w.Owns(common.Method.Pkg())) {
		w.addLibrary(pos, common.Method)
	}
	if callees == nil && !common.IsInvoke() && isStored(common.Value) {
		return false
	}
	if callees != nil && !slices.ContainsFunc(callees, func(fn *ssa.Function) bool { return fn.Blocks == nil }) {
		return true
	}

	// A library may call the functions that it gets, and the methods of its other arguments.
	encodes := slices.ContainsFunc(callees, mayEncode) || common.IsInvoke() && !isReporter(common.Method)
	for _, arg := range common.Args {
		if boxed, ok := arg.(*ssa.MakeInterface); ok {
			required := types.NewMethodSet(arg.Type())
			w.reach(pos, w.methodsOf(boxed.X.Type(), func(name string) bool { return required.Lookup(nil, name) != nil }))
			arg = boxed.X
		}
		if encodes {
			w.reachEncoders(pos, arg.Type())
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

func (w *walk) reach(pos token.Pos, functions []*ssa.Function) {
	for _, fn := range functions {
		if declared := withoutBody(fn); declared != nil {
			w.addLibrary(pos, declared)
		} else if isInitializer := fn.Pkg != nil && fn == fn.Pkg.Func("init"); !isInitializer && !w.seen[fn] {
			w.seen[fn] = true
			w.queue = append(w.queue, visit{fn: fn, from: pos})
		}
	}
}

func (w *walk) addLibrary(pos token.Pos, fn *types.Func) {
	for _, effect := range []Effect{Locks, Files, Clock, Randomness} {
		w.sites = append(w.sites, Site{Effect: effect, Answer: w.OfLibrary(effect, fn), Pos: pos, Callee: fn})
	}
}

// encodingMethod matches the methods that a codec calls on the values that it is given. It may err both ways: a codec
// calls only its own, and may have others.
var encodingMethod = regexp.MustCompile(`^(Marshal[A-Z]?\w*|GobEncode|CodecEncodeSelf|EncodeMsgpack|WriteTo)$`)

// mayEncode reports whether fn may call those methods. Printing and logging do not.
func mayEncode(fn *ssa.Function) bool {
	declared := withoutBody(fn)
	return declared != nil && !isReporter(declared) && !library.Of(pathOf(declared)).Is(library.Errors) &&
		(!onlyReads.MatchString(declared.FullName()) || library.Of(pathOf(declared)).Is(library.Codec))
}

var anyType = types.NewInterfaceType(nil, nil).Complete()

// reachEncoders reaches the user's encoding methods of t and of the types within it.
func (w *walk) reachEncoders(pos token.Pos, t types.Type) {
	if types.Identical(t, anyType) {
		t = anyType // each mention of interface{} is another value
	}
	if w.encoded[t] {
		return
	}
	w.encoded[t] = true

	if named, ok := types.Unalias(t).(*types.Named); ok && w.Owns(named.Obj().Pkg()) {
		w.reach(pos, w.methodsOf(types.NewPointer(named), encodingMethod.MatchString))
	}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		for f := range u.Fields() {
			w.reachEncoders(pos, f.Type())
		}
	case interface{ Elem() types.Type }:
		w.reachEncoders(pos, u.Elem())
	case *types.Interface: // an empty one may hold any type that the scope mentions
		if u.Empty() {
			for _, o := range w.Uses(w.scope...) {
				w.reachEncoders(pos, o.Type())
			}
		}
	}
}

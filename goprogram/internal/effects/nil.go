package effects

import (
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// NilUse is an operation that panics if a value is nil. A panic in a test can be compared with the NilUses of a field,
// to see whether the test only lacks the value that a server would put there.
type NilUse struct {
	// Stack has the position of the operation, and then those of up to two calls that have passed the value to it, the
	// innermost first.
	Stack []token.Pos
	// Panic is a part of the runtime's text for that panic. It is "" for a call of panic.
	Panic string
}

// These are the values of NilUse.Panic. The runtime's errors have no types that tell them apart.
const (
	nilPointer   = "nil pointer dereference"
	nilMap       = "nil map"
	nilChannel   = "nil channel"
	nilInterface = "is nil, not"
	nilSlice     = "with length 0"
)

// NilUses returns the operations that would panic if a field were nil. It follows the value through variables, calls,
// results, closures, other fields and local slices, but not through other collections and channels. A test for nil
// protects the uses in its own function.
func (f *Fields) NilUses(field *types.Var) []NilUse {
	w := &nilWalk{Fields: f, isInterface: types.IsInterface(field.Type()), seen: map[nilVisit]bool{}}
	w.followField(field)
	return w.uses
}

// nilWalk is the state of one call of NilUses. It follows SSA's def-use edges forwards from the reads of the field.
type nilWalk struct {
	*Fields
	// isInterface is set if the field has an interface type. A nil of any other type, once converted to an interface,
	// passes a test for nil.
	isInterface bool
	seen        map[nilVisit]bool
	// uses is the result so far.
	uses []NilUse
}

// callChain is the calling context of a value: the two innermost calls that have passed it on, the innermost first. It
// is needed because a helper's other callers may pass a nil that is not the field's.
type callChain [2]ssa.CallInstruction

// nilVisit is a value in a calling context. The walk visits each once.
type nilVisit struct {
	value ssa.Value
	chain callChain
}

// usersOf returns the instructions that use v, unless the walk has been there.
func (w *nilWalk) usersOf(v ssa.Value, chain callChain) []ssa.Instruction {
	if w.seen[nilVisit{v, chain}] || v.Referrers() == nil {
		return nil
	}
	w.seen[nilVisit{v, chain}] = true
	return *v.Referrers()
}

// add records a NilUse at pos, whose panic has the given text.
func (w *nilWalk) add(pos token.Pos, chain callChain, text string) {
	stack := []token.Pos{pos, w.positions[chain[0]], w.positions[chain[1]]}

	// A wrapper that the compiler makes has neither a position nor a frame.
	if stack = slices.DeleteFunc(stack, func(p token.Pos) bool { return !p.IsValid() }); len(stack) > 0 {
		w.uses = append(w.uses, NilUse{Stack: stack, Panic: text})
	}
}

// followField follows every read of a field, in any struct of its type.
func (w *nilWalk) followField(field *types.Var) {
	for _, selection := range w.selections[field] {
		if _, isAddress := selection.(*ssa.FieldAddr); isAddress {
			w.followVariable(selection, callChain{})
		} else {
			w.follow(selection, callChain{})
		}
	}
}

// followVariable follows the values that are read from an address, or from the elements of a slice.
func (w *nilWalk) followVariable(address ssa.Value, chain callChain) {
	for _, user := range w.usersOf(address, chain) {
		switch user := user.(type) {
		case *ssa.UnOp:
			w.follow(user, chain)
		case *ssa.Slice, *ssa.IndexAddr:
			w.followVariable(user.(ssa.Value), chain)
		case *ssa.MakeClosure:
			w.followVariable(capturedAs(user, address), callChain{})
		}
	}
}

// capturedAs returns the free variable by which the function of a closure knows the binding v.
func capturedAs(closure *ssa.MakeClosure, v ssa.Value) ssa.Value {
	return closure.Fn.(*ssa.Function).FreeVars[slices.Index(closure.Bindings, v)]
}

// follow records the instructions that panic if v is nil, and follows v into the values and variables that receive it.
func (w *nilWalk) follow(v ssa.Value, chain callChain) {
	for _, user := range w.usersOf(v, chain) {
		if w.isGuarded(user, v) {
			continue
		}
		if text := panicAtNil(user, v); text != "" {
			w.add(w.positions[user], chain, text)
		}

		switch user := user.(type) {
		case *ssa.Phi, *ssa.ChangeType, *ssa.ChangeInterface, *ssa.MakeInterface:
			w.follow(user.(ssa.Value), chain)
		case *ssa.Lookup: // a nil table of handlers returns a nil handler
			if user.X == v && !user.CommaOk {
				w.follow(user, chain)
			}
		case *ssa.MakeClosure: // a method value
			w.follow(capturedAs(user, v), callChain{})
		case *ssa.Store: // into another field, an element or a variable
			if field := selectedField(user.Addr); user.Val == v && field != nil {
				w.followField(field)
			} else if element, ok := user.Addr.(*ssa.IndexAddr); ok && user.Val == v {
				w.followVariable(element.X, chain)
			} else if user.Val == v {
				w.followVariable(user.Addr, chain)
			}
		case *ssa.Return:
			w.followResult(user, slices.Index(user.Results, v), chain)
		case *ssa.BinOp:
			w.addAssertion(user, chain)
		case ssa.CallInstruction:
			w.followCall(user, v, chain)
		}
	}
}

// isGuarded reports whether an instruction gets v only after a test has shown that it is not nil.
func (w *nilWalk) isGuarded(user ssa.Instruction, v ssa.Value) bool {
	if types.IsInterface(v.Type()) && !w.isInterface {
		return false
	}

	phi, isPhi := user.(*ssa.Phi)
	if !isPhi {
		return blockExcludesNil(user.Block(), v)
	}

	// A phi gets v along particular edges, and each of them must be guarded.
	for i, from := range phi.Block().Preds {
		if phi.Edges[i] == v && !edgeExcludesNil(from, phi.Block(), v) && !blockExcludesNil(from, v) {
			return false
		}
	}
	return true
}

// blockExcludesNil reports whether b runs only if v is not nil. That holds if b or one of its dominators is entered
// only by edges that exclude nil, apart from the back edges of loops.
func blockExcludesNil(b *ssa.BasicBlock, v ssa.Value) bool {
	for ; b.Idom() != nil; b = b.Idom() {
		bypasses := func(from *ssa.BasicBlock) bool { return !b.Dominates(from) && !edgeExcludesNil(from, b, v) }
		if !slices.ContainsFunc(b.Preds, bypasses) {
			return true
		}
	}
	return false
}

// edgeExcludesNil reports whether an edge is taken only if v, or another read of its field or variable, is not nil.
func edgeExcludesNil(from, to *ssa.BasicBlock, v ssa.Value) bool {
	tested, ifNil := nilTestOf(from)
	return tested != nil && to != ifNil && readFrom(tested) == readFrom(v)
}

// nilTestOf returns the value that the end of a block compares with nil, if any, and the successor for nil.
func nilTestOf(b *ssa.BasicBlock) (tested ssa.Value, ifNil *ssa.BasicBlock) {
	branch, ok := b.Instrs[len(b.Instrs)-1].(*ssa.If)
	if !ok {
		return nil, nil
	}
	test, ok := branch.Cond.(*ssa.BinOp)
	if !ok {
		return nil, nil
	}
	if other, ok := test.Y.(*ssa.Const); !ok || !other.IsNil() {
		return nil, nil
	}

	if test.Op == token.NEQ {
		return test.X, b.Succs[1]
	}
	return test.X, b.Succs[0]
}

// readFrom returns the field or the address from which v was read, or else v.
func readFrom(v ssa.Value) any {
	if load, ok := v.(*ssa.UnOp); ok {
		v = load.X
	}
	if field := selectedField(v); field != nil {
		return field
	}
	return v
}

// panicAtNil returns NilUse.Panic if an instruction other than a call fails for a nil v, and otherwise "".
func panicAtNil(instr ssa.Instruction, v ssa.Value) string {
	if operands := instr.Operands(nil); *operands[0] != v {
		return ""
	}
	switch instr := instr.(type) {
	case *ssa.FieldAddr, *ssa.UnOp, *ssa.Store, *ssa.IndexAddr:
		if gotypes.Is[*types.Slice](v.Type()) {
			return nilSlice
		} else if gotypes.Is[*types.Pointer](v.Type()) {
			return nilPointer
		}
	case *ssa.MapUpdate:
		return nilMap
	case *ssa.TypeAssert:
		if types.Identical(instr.AssertedType, v.Type()) { // the check of a method value
			return nilPointer
		}
		return nilInterface
	}
	return ""
}

// addAssertion adds the panic in `if v == nil { panic(…) }`.
func (w *nilWalk) addAssertion(test *ssa.BinOp, chain callChain) {
	for _, user := range *test.Referrers() {
		tested, ifNil := nilTestOf(user.Block())
		if tested != test.X {
			continue
		}
		if exit, ok := ifNil.Instrs[len(ifNil.Instrs)-1].(*ssa.Panic); ok {
			w.add(exit.Pos(), chain, "")
		}
	}
}

// followResult follows the result with the given index to the call that has passed the value in. Without such a call in
// chain, it follows the result to all callers.
func (w *nilWalk) followResult(exit *ssa.Return, index int, chain callChain) {
	callers := w.callers[exit.Parent()]
	if chain[0] != nil {
		callers = chain[:1]
	}

	for _, call := range callers {
		switch result := call.Value(); {
		case result == nil: // go or defer
		case len(exit.Results) == 1:
			w.follow(result, callChain{chain[1]})
		default:
			for _, user := range *result.Referrers() {
				if part, ok := user.(*ssa.Extract); ok && part.Index == index {
					w.follow(part, callChain{chain[1]})
				}
			}
		}
	}
}

// followCall follows v into the callees of a call. The call itself panics if v is the function or the interface that is
// called, or the channel of a close.
func (w *nilWalk) followCall(call ssa.CallInstruction, v ssa.Value, chain callChain) {
	if builtin, ok := call.Common().Value.(*ssa.Builtin); ok {
		if builtin.Name() == "close" {
			w.addCall(call, chain, nilChannel)
		}
		return
	}

	// A nil interface or function panics before any callee runs. An interface around a nil pointer does run its method.
	if call.Common().Value == v {
		w.addCall(call, chain, nilPointer)
		if _, hasType := v.(*ssa.MakeInterface); !hasType {
			return
		}
	}

	inner := callChain{call, chain[0]}
	if call.Value() == nil { // go or defer: the stack of the panic will not have this line
		inner = callChain{}
	}
	for _, c := range w.graph.calleesOf(call) {
		if bodylessFunc(c.Function) != nil {
			w.followIntoLibrary(call, v, chain)
			continue
		}
		for i, arg := range operandsOf(call) {
			if arg == v && i < len(c.Params) {
				w.follow(c.Params[i], inner)
			}
		}
	}
}

// followIntoLibrary assumes that a library dereferences v, or wraps it in its result as bufio.NewWriter does. A
// parameter that is an empty interface or a slice is likely to accept nil, and is skipped.
func (w *nilWalk) followIntoLibrary(call ssa.CallInstruction, v ssa.Value, chain callChain) {
	switch t := v.Type().Underlying().(type) {
	case *types.Map:
		w.addCall(call, chain, nilMap)
	case *types.Pointer, *types.Signature, *types.Interface:
		if methods, ok := t.(*types.Interface); ok && methods.Empty() {
			return
		}
		w.addCall(call, chain, nilPointer)
		if result := call.Value(); result != nil && gotypes.IsPointer(result.Type()) {
			w.follow(result, chain)
		}
	}
}

// addCall records a call that panics. A deferred call panics at each return of its function, and at the closing brace.
func (w *nilWalk) addCall(call ssa.CallInstruction, chain callChain, text string) {
	w.add(w.positions[call], chain, text)
	if _, isDeferred := call.(*ssa.Defer); !isDeferred || call.Parent().Syntax() == nil {
		return
	}

	w.add(call.Parent().Syntax().End()-1, chain, text)
	for _, instr := range instructions(call.Parent()) {
		if _, isExit := instr.(*ssa.Return); isExit && instr.Pos().IsValid() {
			w.add(instr.Pos(), chain, text)
		}
	}
}

package effects

import (
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/internal/gosource/gotypes"
)

// NilUse is an operation that panics at a nil value.
type NilUse struct {
	// Stack has its position, and then those of the innermost calls that have passed the value to it.
	Stack []token.Pos
	// Panic is a part of the runtime's text for that panic. It is "" for a call of panic.
	Panic string
}

// The runtime's errors have no types that tell them apart.
const (
	nilPointer   = "nil pointer dereference"
	nilMap       = "nil map"
	nilChannel   = "nil channel"
	nilInterface = "is nil, not"
	nilSlice     = "with length 0"
)

// NilUses returns the operations that would panic if a field were nil. It follows the value through variables, calls,
// results, closures and other fields, but not through collections and channels.
func (f *Fields) NilUses(field *types.Var) []NilUse {
	w := &nilWalk{Fields: f, seen: map[nilVisit]bool{}}
	w.followField(field)
	return w.uses
}

type nilWalk struct {
	*Fields
	seen map[nilVisit]bool
	uses []NilUse
}

// callChain has the innermost calls that have passed a value on. A helper's other callers may pass another nil.
type callChain [2]ssa.CallInstruction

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

func (w *nilWalk) add(pos token.Pos, chain callChain, text string) {
	stack := []token.Pos{pos, w.positions[chain[0]], w.positions[chain[1]]}

	// A wrapper that the compiler makes has neither a position nor a frame.
	if stack = slices.DeleteFunc(stack, func(p token.Pos) bool { return !p.IsValid() }); len(stack) > 0 {
		w.uses = append(w.uses, NilUse{Stack: stack, Panic: text})
	}
}

func (w *nilWalk) followField(field *types.Var) {
	for _, selection := range w.selections[field] {
		if _, isAddress := selection.(*ssa.FieldAddr); isAddress {
			w.followVariable(selection, callChain{})
		} else {
			w.follow(selection, callChain{})
		}
	}
}

// followVariable follows the values that are read from an address.
func (w *nilWalk) followVariable(address ssa.Value, chain callChain) {
	for _, user := range w.usersOf(address, chain) {
		switch user := user.(type) {
		case *ssa.UnOp:
			w.follow(user, chain)
		case *ssa.MakeClosure:
			w.followVariable(capturedAs(user, address), callChain{})
		}
	}
}

func capturedAs(closure *ssa.MakeClosure, v ssa.Value) ssa.Value {
	return closure.Fn.(*ssa.Function).FreeVars[slices.Index(closure.Bindings, v)]
}

func (w *nilWalk) follow(v ssa.Value, chain callChain) {
	for _, user := range w.usersOf(v, chain) {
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
		case *ssa.Store:
			if field := selectedBy(user.Addr); user.Val == v && field != nil {
				w.followField(field)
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
	if other, ok := test.Y.(*ssa.Const); !ok || !other.IsNil() {
		return
	}
	for _, user := range *test.Referrers() {
		if _, isBranch := user.(*ssa.If); !isBranch {
			continue
		}
		ifNil := user.Block().Succs[0]
		if test.Op == token.NEQ {
			ifNil = user.Block().Succs[1]
		}
		if exit, ok := ifNil.Instrs[len(ifNil.Instrs)-1].(*ssa.Panic); ok {
			w.add(exit.Pos(), chain, "")
		}
	}
}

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

func (w *nilWalk) followCall(call ssa.CallInstruction, v ssa.Value, chain callChain) {
	if builtin, ok := call.Common().Value.(*ssa.Builtin); ok {
		if builtin.Name() == "close" {
			w.addCall(call, chain, nilChannel)
		}
		return
	}
	if call.Common().Value == v {
		w.addCall(call, chain, nilPointer)
		if _, hasType := v.(*ssa.MakeInterface); !hasType { // no method begins
			return
		}
	}

	inner := callChain{call, chain[0]}
	if call.Value() == nil { // the stack will not have this line
		inner = callChain{}
	}
	for _, c := range w.graph.calleesOf(call) {
		if withoutBody(c.Function) != nil {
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

// followIntoLibrary assumes that a library uses v, or wraps it as bufio.NewWriter does. One that takes a value of any
// type, or a slice, is likely to accept nil.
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

// addCall adds a call that panics. A deferred one does so where its function ends.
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

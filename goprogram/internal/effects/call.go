package effects

import (
	"go/types"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// call notes the writes of a call, and the origins of its result.
func (f *flow) call(call ssa.CallInstruction) {
	common := call.Common()
	if builtin, ok := common.Value.(*ssa.Builtin); ok {
		f.callBuiltin(builtin.Name(), common.Args, call.Value())
		return
	}

	f.at.inCall = true
	args := operandsOf(call)

	callees := f.calleesOf(call)
	for _, c := range callees {
		if fn := withoutBody(c.Function); fn != nil {
			f.callLibrary(fn, args, call.Value())
		} else {
			f.apply(c.Function, call.Value(), f.argumentsOf(c.Function, common.Value, args), c.limit)
		}
	}
	switch {
	case callees != nil:
	case common.IsInvoke():
		f.callLibrary(common.Method, args, call.Value())
	default:
		f.callUnknown(common.Value, args, call.Value())
	}
}

// argumentsOf binds the parameters of a callee. value is the function or the interface that is called.
func (f *flow) argumentsOf(callee *ssa.Function, value ssa.Value, args []ssa.Value) binder {
	return func(v ssa.Value) origins {
		if i := indexOf(callee.Params, v); i >= 0 {
			return f.originsOf(args[i])
		}
		if closure, ok := value.(*ssa.MakeClosure); ok {
			return f.bindingsOf(closure)(v)
		}

		// A stored closure belongs to the memory that holds it. One that was passed has no origins, and its creator
		// has been charged with its writes. The root v shows them at this call too, but to no caller.
		captured := origins{{value: v}: Unknown}
		captured.add(f.originsOf(value), Yes)
		return captured
	}
}

func (f *flow) callBuiltin(name string, args []ssa.Value, result *ssa.Call) {
	switch name {
	case "delete", "clear", "close", "copy":
		f.note(Writes, f.originsOf(args[0]), Yes)
	case "append":
		// Appending changes what others see only if it overwrites items, as append(s[:i], x) does.
		if cut, ok := args[0].(*ssa.Slice); ok && cut.High != nil && cut.Max == nil {
			f.note(Writes, f.originsOf(cut), Unknown)
		}
		f.refer(result, f.originsOf(args[0]), Yes)
		f.refer(result, origins{{value: result}: Yes}, Yes)
	case "ssa:wrapnilchk":
		f.refer(result, f.originsOf(args[0]), Yes)
	}

	if name != "append" && name != "copy" {
		return
	}
	items, isSlice := args[0].Type().Underlying().(*types.Slice)
	if !isSlice || !IsImmutable(items.Elem()) {
		holder := f.originsOf(args[0])
		if name == "append" {
			holder = origins{{value: result}: Yes}
		}
		f.keep(holder, f.load(f.originsOf(args[1])), Unknown)
	}
}

// callLibrary notes a call of a function without a body. args begins with the receiver, if there is one.
func (f *flow) callLibrary(fn *types.Func, args []ssa.Value, result *ssa.Call) {
	guess := f.guessWrites(fn, args)
	f.note(guess.effect, origins{{}: Yes}, guess.elsewhere)

	given := origins{}
	for i, arg := range args {
		answer := guess.others
		if i == guess.target {
			answer = guess.toTarget
		}
		f.note(guess.effect, f.reachable(f.shared(arg)), answer)
		given.add(f.shared(arg), Unknown)
	}
	f.runCallbacks(args, given)

	if result == nil {
		return
	}
	f.refer(result, origins{{value: result}: Yes}, Yes)
	f.merge(f.contents, result, f.load(given), Unknown)
	if !guess.copies {
		f.refer(result, given, Unknown)
	}

	// A method usually returns a part of its receiver, such as an item of a container. A slice is usually a new list.
	if !guess.copies && fn.Signature().Recv() != nil && !gotypes.Is[*types.Slice](result.Type()) {
		f.refer(result, f.load(f.shared(args[0])), Likely)
	}
}

// callUnknown notes a call of a function value whose code is not in the source.
func (f *flow) callUnknown(value ssa.Value, args []ssa.Value, result *ssa.Call) {
	given := origins{}
	for _, arg := range args {
		given.add(f.shared(arg), Yes)
	}
	answer := Unknown
	if reportingName.MatchString(fieldName(value)) {
		answer = Unlikely
	}
	f.note(Writes, f.reachable(given), answer)
	if !isFromLibrary(value) {
		f.note(Writes, origins{{}: Yes}, answer)
	}

	// The value may be an iterator over some data, or return the same data each time, as that of sync.OnceValue does.
	given.add(f.originsOf(value), Yes)
	f.runCallbacks(args, given)
	if result != nil {
		f.refer(result, given, Unknown)
	}
}

// fieldName returns the name of the field from which v was loaded, or "".
func fieldName(v ssa.Value) string {
	if load, ok := v.(*ssa.UnOp); ok {
		if field := selectedField(load.X); field != nil {
			return field.Name()
		}
	}
	return ""
}

// runCallbacks notes that a library may call the functions among args with any part of the memory given.
func (f *flow) runCallbacks(args []ssa.Value, given origins) {
	for _, arg := range args {
		if converted, ok := arg.(*ssa.ChangeType); ok {
			arg = converted.X
		}
		if closure, ok := arg.(*ssa.MakeClosure); ok {
			arg = closure.Fn
		}

		if callback, ok := arg.(*ssa.Function); ok {
			f.apply(callback, nil, func(v ssa.Value) origins {
				if indexOf(callback.Params, v) < 0 {
					return nil
				}
				return f.reachable(given)
			}, Yes)
		}
	}
}

// withoutBody returns the declaration of a library's function, or of one in assembly. It returns nil for any other.
func withoutBody(fn *ssa.Function) *types.Func {
	if fn.Pkg != nil {
		fn.Pkg.Build() // it may lie outside the scope
	}
	declared, _ := fn.Object().(*types.Func)
	if fn.Blocks != nil || declared == nil {
		return nil
	}
	return declared.Origin()
}

// isFromLibrary reports whether a library has just returned v. An iterator such as maps.Keys(m) is judged by that call.
func isFromLibrary(v ssa.Value) bool {
	call, ok := v.(*ssa.Call)
	return ok && call.Call.StaticCallee() != nil && withoutBody(call.Call.StaticCallee()) != nil
}

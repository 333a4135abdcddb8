package effects

import (
	"go/types"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// These are the transfer functions of funcAnalysis (summary.go) for calls. A callee with a body contributes its
// summary. The effects of builtins are known, and those of libraries and of unresolved function values are guessed.

// call records the effects of a call, and the points-to set of its result.
func (f *funcAnalysis) call(call ssa.CallInstruction) {
	common := call.Common()
	if builtin, ok := common.Value.(*ssa.Builtin); ok {
		f.callBuiltin(builtin.Name(), common.Args, call.Value())
		return
	}

	f.at.inCall = true
	args := operandsOf(call)

	callees := f.calleesOf(call)
	for _, c := range callees {
		if fn := bodylessFunc(c.Function); fn != nil {
			f.callLibrary(fn, args, call.Value())
		} else {
			f.applySummary(c.Function, call.Value(), f.argumentsOf(c.Function, common.Value, args), c.certainty)
		}
	}

	// The call graph has no callee for an interface or a function value that only a library or an importer fills.
	switch {
	case callees != nil:
	case common.IsInvoke():
		f.callLibrary(common.Method, args, call.Value())
	default:
		f.callUnknown(common.Value, args, call.Value())
	}
}

// argumentsOf binds the parameters and captured variables of a callee at one call. value is the function or the
// interface that is called.
func (f *funcAnalysis) argumentsOf(callee *ssa.Function, value ssa.Value, args []ssa.Value) binder {
	return func(v ssa.Value) pointsToSet {
		if i := indexOf(callee.Params, v); i >= 0 {
			return f.pointsTo(args[i])
		}
		if closure, ok := value.(*ssa.MakeClosure); ok {
			return f.bindingsOf(closure)(v)
		}

		// The closure was created elsewhere, so its bindings are unknown. A closure that was loaded from memory is
		// taken to capture that memory. One that was passed in points to nothing, and its writes were recorded where it
		// was created. The location v makes them a site of this call too, but no caller sees that location.
		captured := pointsToSet{{value: v}: Unknown}
		captured.add(f.pointsTo(value), Yes)
		return captured
	}
}

// callBuiltin records the effects of a builtin function, and the points-to set of its result.
func (f *funcAnalysis) callBuiltin(name string, args []ssa.Value, result *ssa.Call) {
	switch name {
	case "delete", "clear", "close", "copy":
		f.recordEffect(Writes, f.pointsTo(args[0]), Yes)
	case "append":
		// Appending changes what others see only if it overwrites items, as append(s[:i], x) does.
		if cut, ok := args[0].(*ssa.Slice); ok && cut.High != nil && cut.Max == nil {
			f.recordEffect(Writes, f.pointsTo(cut), Unknown)
		}
		f.addPointsTo(result, f.pointsTo(args[0]), Yes)
		f.addPointsTo(result, pointsToSet{{value: result}: Yes}, Yes)
	case "ssa:wrapnilchk": // SSA's check in a wrapper method, which returns the receiver
		f.addPointsTo(result, f.pointsTo(args[0]), Yes)
	}

	// append and copy also make their destination refer to whatever the copied items refer to.
	if name != "append" && name != "copy" {
		return
	}
	items, isSlice := args[0].Type().Underlying().(*types.Slice)
	if !isSlice || !IsImmutable(items.Elem()) {
		holder := f.pointsTo(args[0])
		if name == "append" {
			holder = pointsToSet{{value: result}: Yes}
		}
		f.addReference(holder, f.load(f.pointsTo(args[1])), Unknown)
	}
}

// callLibrary records the guessed effects of a function without a body. args begins with the receiver, if there is one.
func (f *funcAnalysis) callLibrary(fn *types.Func, args []ssa.Value, result *ssa.Call) {
	guess := f.guessWrites(fn, args)
	f.recordEffect(guess.effect, pointsToSet{{}: Yes}, guess.writesElsewhere)

	// The library can reach all mutable memory behind its arguments, and can pass it to a callback.
	given := pointsToSet{}
	for i, arg := range args {
		answer := guess.writesOthers
		if i == guess.target {
			answer = guess.writesTarget
		}
		f.recordEffect(guess.effect, f.reachable(f.mutablePointsTo(arg)), answer)
		given.add(f.mutablePointsTo(arg), Unknown)
	}
	f.runCallbacks(args, given)

	// The result may be fresh memory that refers to parts of the arguments. Unless it is a copy, it may also be an
	// alias of an argument.
	if result == nil {
		return
	}
	f.addPointsTo(result, pointsToSet{{value: result}: Yes}, Yes)
	f.merge(f.contents, result, f.load(given), Unknown)
	if !guess.returnsCopy {
		f.addPointsTo(result, given, Unknown)
	}

	// A method usually returns a part of its receiver, such as an item of a container. A slice is usually a new list.
	if !guess.returnsCopy && fn.Signature().Recv() != nil && !gotypes.Is[*types.Slice](result.Type()) {
		f.addPointsTo(result, f.load(f.mutablePointsTo(args[0])), Likely)
	}
}

// callUnknown records the effects of calling a function value whose code is not in the source.
func (f *funcAnalysis) callUnknown(value ssa.Value, args []ssa.Value, result *ssa.Call) {
	given := pointsToSet{}
	for _, arg := range args {
		given.add(f.mutablePointsTo(arg), Yes)
	}

	// A function in a field such as logf probably only logs.
	answer := Unknown
	if reportingName.MatchString(fieldName(value)) {
		answer = Unlikely
	}
	f.recordEffect(Writes, f.reachable(given), answer)
	if !isFromLibrary(value) {
		f.recordEffect(Writes, pointsToSet{{}: Yes}, answer)
	}

	// The value may be an iterator over some data, or return the same data each time, as that of sync.OnceValue does.
	given.add(f.pointsTo(value), Yes)
	f.runCallbacks(args, given)
	if result != nil {
		f.addPointsTo(result, given, Unknown)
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

// runCallbacks applies the summaries of the functions among args. The callee may pass them any memory that is reachable
// from given.
func (f *funcAnalysis) runCallbacks(args []ssa.Value, given pointsToSet) {
	for _, arg := range args {
		if converted, ok := arg.(*ssa.ChangeType); ok {
			arg = converted.X
		}
		if closure, ok := arg.(*ssa.MakeClosure); ok {
			arg = closure.Fn
		}

		if callback, ok := arg.(*ssa.Function); ok {
			f.applySummary(callback, nil, func(v ssa.Value) pointsToSet {
				if indexOf(callback.Params, v) < 0 {
					return nil // the writes to a captured variable were recorded where the closure was created
				}
				return f.reachable(given)
			}, Yes)
		}
	}
}

// bodylessFunc returns the object of a function without a body: a library's, or one in assembly. It returns nil for any
// other function.
func bodylessFunc(fn *ssa.Function) *types.Func {
	if fn.Pkg != nil {
		fn.Pkg.Build() // a package outside the graph's scope has no blocks yet
	}
	declared, _ := fn.Object().(*types.Func)
	if fn.Blocks != nil || declared == nil {
		return nil
	}
	return declared.Origin()
}

// isFromLibrary reports whether v is the result of a library's function, such as the iterator maps.Keys(m). The effects
// on the library's own memory were recorded for that call.
func isFromLibrary(v ssa.Value) bool {
	call, ok := v.(*ssa.Call)
	return ok && call.Call.StaticCallee() != nil && bodylessFunc(call.Call.StaticCallee()) != nil
}

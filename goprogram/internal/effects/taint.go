package effects

import (
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// This is the forward taint propagation of a Tracker. The tracked value, such as a constructor's argument, taints the
// SSA values that hold it or are computed from it. Each function is summarized once for each tainted input.

// taintKind says how a tainted value relates to the tracked one.
type taintKind uint8

const (
	// aliased means that the path leads to the original.
	aliased taintKind = iota
	// copied means that the path leads to a copy, or to a value that is computed from one.
	copied
	// compared means that the value is a bool: whether the tracked string equals another.
	compared
	// controlsWrite means that such a bool guards a write of state. Only the output of a function has this kind.
	controlsWrite
)

// taint says that the tracked value is at a path from an SSA value. It also describes an output of a function.
type taint struct {
	// value is the start of the path. In an output it is a parameter or a captured variable, or nil for a result.
	value ssa.Value
	// result is the index of that result.
	result int
	path   fieldPath
	kind   taintKind
}

// propagation is the state of propagating one tainted input through its function.
type propagation struct {
	*Tracker
	// seen is queue as a set.
	seen map[taint]bool
	// isOutput is outputs as a set.
	isOutput map[taint]bool
	// queue has all taints within the function, in the order in which they were found.
	queue []taint
	// outputs has the taints that a caller can see.
	outputs []taint
}

// propagate returns the tainted outputs of a function, given a tainted parameter or captured variable.
func (t *Tracker) propagate(input taint) []taint {
	if outputs, isKnown := t.taintSummaries[input]; isKnown {
		return outputs
	}
	t.taintSummaries[input] = nil // a recursive call has no outputs

	p := &propagation{Tracker: t, seen: map[taint]bool{}, isOutput: map[taint]bool{}}
	p.add(input.value, input)
	for i := 0; i < min(len(p.queue), maxTaints); i++ {
		for _, use := range *p.queue[i].value.Referrers() {
			if t.steps < maxSteps {
				t.steps++
				p.step(p.queue[i], use)
			}
		}
	}
	t.taintSummaries[input] = p.outputs
	return p.outputs
}

// add taints v with the path and the kind of f. An error is never tainted, and a bool only by a comparison.
func (p *propagation) add(v ssa.Value, f taint) {
	isBool := gotypes.IsBasicWith(v.Type(), types.IsBoolean)
	if v.Referrers() == nil || gotypes.IsError(v.Type()) || (isBool && f.kind != compared) {
		return
	}

	// A basic value, a struct, or a list that is itself the tracked value counts as a copy once it has been read.
	isPlainList := f.path == fieldPath{} && (gotypes.Is[*types.Slice](v.Type()) || gotypes.Is[*types.Array](v.Type()))
	if f.kind == aliased && (gotypes.Is[*types.Basic](v.Type()) || gotypes.IsStruct(v.Type()) || isPlainList) {
		f.kind = copied
	}
	f.value = v
	f.result = 0
	if !p.seen[f] {
		p.seen[f] = true
		p.queue = append(p.queue, f)
	}
}

// step propagates f through an instruction that uses its value.
func (p *propagation) step(f taint, use ssa.Instruction) {
	switch use := use.(type) {
	case *ssa.Store:
		if use.Val == f.value {
			p.store(use.Addr, f)
		}
	case *ssa.MapUpdate:
		if use.Map != f.value {
			p.store(use.Map, f)
		}
	case *ssa.Return:
		p.output(taint{result: slices.Index(use.Results, f.value), path: f.path, kind: f.kind})
	case *ssa.If:
		if p.decidesWrite(use) {
			p.output(taint{kind: controlsWrite})
		}
	case *ssa.MakeClosure:
		p.capture(f, use)
	case ssa.CallInstruction:
		p.call(f, use)
	case *ssa.BinOp:
		p.compute(f, use)
	case ssa.Value:
		p.derive(f, use)
	}
}

// output adds f to the outputs of the function.
func (p *propagation) output(f taint) {
	if !p.isOutput[f] {
		p.isOutput[f] = true
		p.outputs = append(p.outputs, f)
	}
}

// derive propagates f to v, if that is a part or a conversion of the tainted value, or a phi.
func (p *propagation) derive(f taint, v ssa.Value) {
	_, isChoice := v.(*ssa.Phi)
	_, isConversion := v.(*ssa.Convert)
	_, isUnary := v.(*ssa.UnOp)
	if baseOperand(v) != f.value && !isChoice && !isConversion && !isUnary {
		return // the tainted value is only an index, a bound or a size
	}

	// Selecting a field keeps the taint only if the path goes through that field.
	if field := selectedField(v); field != nil {
		if f.path[0] != field {
			return
		}
		f.path, _ = pathThrough(f.path[1:])
	}
	p.add(v, f)
}

// compute propagates f to the result of a binary operation.
func (p *propagation) compute(f taint, op *ssa.BinOp) {
	_, isXConstant := op.X.(*ssa.Const)
	_, isYConstant := op.Y.(*ssa.Const)
	switch {
	case op.Op == token.EQL || op.Op == token.NEQ: // a string that is compared with a constant is a mode
		if gotypes.IsBasicWith(op.X.Type(), types.IsString) && !isXConstant && !isYConstant {
			p.add(op, taint{kind: compared})
		}
	case op.Op == token.REM && op.Y == f.value: // as in i % size: a capacity is no use
	default:
		p.add(op, f)
	}
}

// store propagates f into the memory of target, by tainting the base of each of its access paths. A base that is a
// parameter or a captured variable is an output.
func (p *propagation) store(target ssa.Value, f taint) {
	_, isCaptured := f.value.(*ssa.FreeVar) // target is then the address of a variable
	for _, access := range p.accessPathsOf(target, isCaptured && f.path != fieldPath{}) {
		p.steps++
		path, ok := pathThrough(access.fields, f.path.fields())
		if !ok {
			continue
		}
		held := taint{value: access.base, path: path, kind: f.kind}
		p.add(access.base, held)

		switch access.base.(type) {
		case *ssa.Parameter, *ssa.FreeVar:
			p.output(held)
		}
	}
}

// call propagates f through a call that has its value as an argument.
func (p *propagation) call(f taint, call ssa.CallInstruction) {
	args := operandsOf(call)
	if builtin, ok := call.Common().Value.(*ssa.Builtin); ok {
		if builtin.Name() == "append" || builtin.Name() == "ssa:wrapnilchk" {
			p.add(call.Value(), f)
		}
		return
	}

	bodies, libraries := p.likelyCallees(call)
	for i, arg := range args {
		if arg != f.value {
			continue
		}
		for _, fn := range bodies {
			for _, out := range p.propagate(taint{value: fn.Params[i], path: f.path, kind: f.kind}) {
				p.applyOutput(out, call, indexOf(fn.Params, out.value))
			}
		}
		for _, fn := range libraries {
			p.callLibrary(f, fn, call)
		}
	}
}

// applyOutput propagates a callee's output to the caller. arg is the index of the argument that stands for out.value,
// or negative.
func (p *propagation) applyOutput(out taint, call ssa.CallInstruction, arg int) {
	switch {
	case out.kind == controlsWrite:
		p.output(out)
	case arg >= 0:
		p.store(operandsOf(call)[arg], out)
	case out.value == nil:
		p.addResult(call, out)
	}
}

// addResult taints the result of a call that has the index f.result.
func (p *propagation) addResult(call ssa.CallInstruction, f taint) {
	result := call.Value()
	if result == nil {
		return
	}
	if !gotypes.Is[*types.Tuple](result.Type()) {
		p.add(result, f)
		return
	}
	for _, use := range *result.Referrers() {
		if part, ok := use.(*ssa.Extract); ok && part.Index == f.result {
			p.add(part, f)
		}
	}
}

// callLibrary propagates a copy into a library's container, or through a standard function such as fmt.Sprint.
func (p *propagation) callLibrary(f taint, fn *types.Func, call ssa.CallInstruction) {
	if f.kind != copied {
		return
	}
	if changed := p.mutatedArg(fn, operandsOf(call)); changed != nil && changed != f.value {
		p.store(changed, taint{kind: copied})
	}
	if onlyReads(fn) {
		p.addResult(call, taint{kind: copied})
	}
}

// capture propagates f through a closure that captures its value. The parameters of a callback are taken for parts of
// the first argument of the function that gets the callback, as a transaction is a part of its database.
func (p *propagation) capture(f taint, closure *ssa.MakeClosure) {
	fn := closure.Fn.(*ssa.Function)
	captured := fn.FreeVars[slices.Index(closure.Bindings, f.value)]

	for _, out := range p.propagate(taint{value: captured, path: f.path, kind: f.kind}) {
		if i := indexOf(fn.FreeVars, out.value); i >= 0 {
			p.store(closure.Bindings[i], out)
			continue
		}

		// Any other output takes effect where the closure is called, or is passed as a callback.
		for _, use := range *closure.Referrers() {
			call, isCall := use.(ssa.CallInstruction)
			switch {
			case !isCall:
			case call.Common().Value == closure:
				p.applyOutput(out, call, indexOf(fn.Params, out.value))
			case out.value != nil || out.kind == controlsWrite:
				p.applyOutput(out, call, 0)
			}
		}
	}
}

package effects

import (
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/ssa"

	"github.com/lockstep-raft/lockstep/goprogram/gosource/gotypes"
)

// form says how a fact relates to the tracked value.
type form uint8

const (
	referred form = iota // the path leads to the original
	copied               // it leads to a copy, or to a value that is computed from one
	compared             // the value is a bool: whether the tracked string equals another
	branch               // such a bool has decided a write. Only an output has this form
)

// fact says that the tracked value is at a path from a value. As an output of a function, its value is a parameter or
// a captured variable, or else nil for the result with the given index.
type fact struct {
	value  ssa.Value
	result int
	path   fieldPath
	form   form
}

// spread is the state of following one input through its function.
type spread struct {
	*Tracker
	seen, isOutput map[fact]bool
	queue, outputs []fact
}

// follow returns the outputs of a function that get the tracked value, if input has it.
func (t *Tracker) follow(input fact) []fact {
	if outputs, isKnown := t.outputs[input]; isKnown {
		return outputs
	}
	t.outputs[input] = nil

	s := &spread{Tracker: t, seen: map[fact]bool{}, isOutput: map[fact]bool{}}
	s.add(input.value, input)
	for i := 0; i < min(len(s.queue), maxFacts); i++ {
		for _, use := range *s.queue[i].value.Referrers() {
			if t.steps < maxSteps {
				t.steps++
				s.step(s.queue[i], use)
			}
		}
	}
	t.outputs[input] = s.outputs
	return s.outputs
}

// add notes that v has the tracked value as f describes it.
func (s *spread) add(v ssa.Value, f fact) {
	isBool := gotypes.IsBasicWith(v.Type(), types.IsBoolean)
	if v.Referrers() == nil || gotypes.IsError(v.Type()) || isBool && f.form != compared {
		return
	}

	isPlainList := f.path == fieldPath{} && (gotypes.Is[*types.Slice](v.Type()) || gotypes.Is[*types.Array](v.Type()))
	if f.form == referred && (gotypes.Is[*types.Basic](v.Type()) || gotypes.IsStruct(v.Type()) || isPlainList) {
		f.form = copied
	}
	f.value = v
	f.result = 0
	if !s.seen[f] {
		s.seen[f] = true
		s.queue = append(s.queue, f)
	}
}

// step follows f through an instruction that uses its value.
func (s *spread) step(f fact, use ssa.Instruction) {
	switch use := use.(type) {
	case *ssa.Store:
		if use.Val == f.value {
			s.store(use.Addr, f)
		}
	case *ssa.MapUpdate:
		if use.Map != f.value {
			s.store(use.Map, f)
		}
	case *ssa.Return:
		s.output(fact{result: slices.Index(use.Results, f.value), path: f.path, form: f.form})
	case *ssa.If:
		if s.decidesWrite(use) {
			s.output(fact{form: branch})
		}
	case *ssa.MakeClosure:
		s.capture(f, use)
	case ssa.CallInstruction:
		s.call(f, use)
	case *ssa.BinOp:
		s.compute(f, use)
	case ssa.Value:
		s.derive(f, use)
	}
}

func (s *spread) output(f fact) {
	if !s.isOutput[f] {
		s.isOutput[f] = true
		s.outputs = append(s.outputs, f)
	}
}

// derive follows f into a part or a conversion of its value.
func (s *spread) derive(f fact, v ssa.Value) {
	_, isChoice := v.(*ssa.Phi)
	_, isConversion := v.(*ssa.Convert)
	_, isUnary := v.(*ssa.UnOp)
	if wholeOf(v) != f.value && !isChoice && !isConversion && !isUnary {
		return // it is an index, a bound or a size
	}

	if field := selectedField(v); field != nil {
		if f.path[0] != field {
			return
		}
		f.path, _ = pathThrough(f.path[1:])
	}
	s.add(v, f)
}

func (s *spread) compute(f fact, op *ssa.BinOp) {
	_, isXConstant := op.X.(*ssa.Const)
	_, isYConstant := op.Y.(*ssa.Const)
	switch {
	case op.Op == token.EQL || op.Op == token.NEQ: // a string that is compared with a constant is a mode
		if gotypes.IsBasicWith(op.X.Type(), types.IsString) && !isXConstant && !isYConstant {
			s.add(op, fact{form: compared})
		}
	case op.Op == token.REM && op.Y == f.value: // it is the size of a ring
	default:
		s.add(op, f)
	}
}

// store notes that the memory of target gets the value of f.
func (s *spread) store(target ssa.Value, f fact) {
	_, isCaptured := f.value.(*ssa.FreeVar) // target is then the address of a variable
	for _, h := range s.holdersOf(target, isCaptured && f.path != fieldPath{}) {
		s.steps++
		p, ok := pathThrough(h.fields, f.path.fields())
		if !ok {
			continue
		}
		held := fact{value: h.base, path: p, form: f.form}
		s.add(h.base, held)

		switch h.base.(type) {
		case *ssa.Parameter, *ssa.FreeVar:
			s.output(held)
		}
	}
}

func (s *spread) call(f fact, call ssa.CallInstruction) {
	args := operandsOf(call)
	if builtin, ok := call.Common().Value.(*ssa.Builtin); ok {
		if builtin.Name() == "append" || builtin.Name() == "ssa:wrapnilchk" {
			s.add(call.Value(), f)
		}
		return
	}

	bodies, libraries := s.targetsOf(call)
	for i, arg := range args {
		if arg != f.value {
			continue
		}
		for _, fn := range bodies {
			for _, out := range s.follow(fact{value: fn.Params[i], path: f.path, form: f.form}) {
				s.receive(out, call, indexOf(fn.Params, out.value))
			}
		}
		for _, fn := range libraries {
			s.callLibrary(f, fn, call)
		}
	}
}

// receive notes an output of a callee. arg is the index of the argument that stands for its value, or negative.
func (s *spread) receive(out fact, call ssa.CallInstruction, arg int) {
	switch {
	case out.form == branch:
		s.output(out)
	case arg >= 0:
		s.store(operandsOf(call)[arg], out)
	case out.value == nil:
		s.addResult(call, out)
	}
}

// addResult notes that the result of a call with the index f.result has the tracked value.
func (s *spread) addResult(call ssa.CallInstruction, f fact) {
	result := call.Value()
	if result == nil {
		return
	}
	if !gotypes.Is[*types.Tuple](result.Type()) {
		s.add(result, f)
		return
	}
	for _, use := range *result.Referrers() {
		if part, ok := use.(*ssa.Extract); ok && part.Index == f.result {
			s.add(part, f)
		}
	}
}

// callLibrary follows a copy into a container, or through a standard function such as fmt.Sprint.
func (s *spread) callLibrary(f fact, fn *types.Func, call ssa.CallInstruction) {
	if f.form != copied {
		return
	}
	if changed := s.changedBy(fn, operandsOf(call)); changed != nil && changed != f.value {
		s.store(changed, fact{form: copied})
	}
	if onlyReads(fn) {
		s.addResult(call, fact{form: copied})
	}
}

// capture follows f into a closure. The parameters of a callback are taken for parts of the first argument of the
// function that gets it, as a transaction is a part of its database.
func (s *spread) capture(f fact, closure *ssa.MakeClosure) {
	fn := closure.Fn.(*ssa.Function)
	captured := fn.FreeVars[slices.Index(closure.Bindings, f.value)]

	for _, out := range s.follow(fact{value: captured, path: f.path, form: f.form}) {
		if i := indexOf(fn.FreeVars, out.value); i >= 0 {
			s.store(closure.Bindings[i], out)
			continue
		}
		for _, use := range *closure.Referrers() {
			call, isCall := use.(ssa.CallInstruction)
			switch {
			case !isCall:
			case call.Common().Value == closure:
				s.receive(out, call, indexOf(fn.Params, out.value))
			case out.value != nil || out.form == branch:
				s.receive(out, call, 0)
			}
		}
	}
}

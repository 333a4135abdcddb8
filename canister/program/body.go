package program

// body appends the rewritten code of the function with the given index to out, and returns its estimated compile work.
func (w *rewriter) body(out []byte, b body, index int) ([]byte, int, *Refusal) {
	typ := w.funcType(uint32(index))
	r := &reader{data: w.data, pos: b.start, end: b.end, section: sections[codeSection].name}
	s := w.survey(r, b, typ)
	if r.err != nil {
		return nil, 0, r.err.(*Refusal)
	}
	counted := s.calls || s.weight > uncountedLeaf
	if counted {
		w.p.weights[index] = s.weight
	}
	if !counted && len(s.edits) == 0 {
		return append(append(out, b.locals...), w.data[b.start:b.end]...), s.work.units(), nil
	}
	out = append(out, b.locals...)
	if counted {
		out = w.appendEnter(out, s.weight)
		out = w.appendBlock(out, typ.Results)
	}
	pos := b.start
	for _, e := range s.edits {
		out = append(out, w.data[pos:e.start]...)
		out = w.appendEdit(out, e, s.weight, counted)
		pos = e.end
	}
	out = append(out, w.data[pos:b.end]...) // includes the body's final end, which closes the wrapping block
	if counted {
		out = append(w.appendLeave(out, s.weight), opEnd)
	}
	return out, s.work.units(), nil
}

// appendEnter appends a function's prologue: code that adds its weight to the stack depth counter, and traps if that
// exceeds the limit.
func (w *rewriter) appendEnter(out []byte, weight uint32) []byte {
	out = appendU32(append(out, opGlobalGet), w.depth)
	out = appendS32(append(out, opI32Const), int32(weight))
	out = appendU32(append(out, opI32Add, opGlobalSet), w.depth)
	out = appendU32(append(out, opGlobalGet), w.depth)
	out = appendS32(append(out, opI32Const), int32(w.p.Config.StackUnits))
	return append(out, opI32GtU, opIf, blockVoid, opUnreachable, opEnd)
}

func (w *rewriter) appendLeave(out []byte, weight uint32) []byte {
	out = appendU32(append(out, opGlobalGet), w.depth)
	out = appendS32(append(out, opI32Const), int32(weight))
	return appendU32(append(out, opI32Sub, opGlobalSet), w.depth)
}

func (w *rewriter) appendBlock(out []byte, results []ValType) []byte {
	out = append(out, opBlock)
	switch len(results) {
	case 0:
		return append(out, blockVoid)
	case 1:
		return append(out, byte(results[0]))
	}
	return appendS64(out, int64(w.typeOf(FuncType{Results: results})))
}

// appendEdit appends the code that replaces the instruction e. weight is the function's stack weight, and counted says
// whether the function adds that weight to the stack depth counter.
func (w *rewriter) appendEdit(out []byte, e edit, weight uint32, counted bool) []byte {
	original := w.data[e.start:e.end]
	switch e.op {
	case opReturn:
		// Branch out of the block that wraps the body instead of returning, so that the epilogue lowers the stack
		// depth.
		if counted {
			return appendU32(append(out, opBr), uint32(e.labels))
		}
	case opReturnCall, opReturnCallIndirect:
		out = w.appendLeave(out, weight)
	case opMemoryGrow:
		return appendU32(append(out, opCall), w.grow)
	case prefixMisc:
		if e.sub == miscDataDrop || e.sub == miscElemDrop {
			return out
		}
		charge := w.chargeWide
		if e.sub == miscMemoryInit {
			charge = w.charge
		}
		// The helper takes the length operand from the stack and returns it.
		out = appendU32(append(out, opCall), charge)
	}
	out = append(out, original...)
	if e.loads() {
		for range loadUnits {
			out = append(out, spent...)
		}
	}
	return out
}

const (
	// pricedLoads is the number of the only rule set under which a memory load costs loadUnits of extra fuel. The
	// surcharge reflects that a cache miss takes as long as a hundred other instructions.
	pricedLoads = 2
	loadUnits   = 4
)

// loads reports whether the instruction reads memory.
func (in *instruction) loads() bool {
	if in.op == prefixSIMD {
		return in.sub <= 10 || in.sub >= 84 && in.sub <= 87 || in.sub == 92 || in.sub == 93
	}
	return in.op >= 0x28 && in.op <= 0x35
}

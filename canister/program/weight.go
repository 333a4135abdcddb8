package program

import (
	"math"
	"slices"
)

// The size of a function's native stack frame depends on the engine's version and settings, so the limit on stack depth
// counts an engine-independent weight instead.
//
//	weight = fixedWeight + params + results + locals + deepest operand stack + instructions/8
//
// The variable part is doubled if the function uses vectors. The first terms count the values that a frame may have to
// hold. The last allows for the temporaries that an optimising compiler keeps live. The weight is an estimate, not a
// bound: NativeStack computes the bound from the compiled frames.
//
// A leaf function with a weight up to uncountedLeaf does not add to the stack depth, since it cannot extend a call
// chain.
const (
	unitBytes         = 48
	fixedWeight       = 16
	uncountedLeaf     = 128
	instructionsAUnit = 8

	// MaxStackUnits is the highest allowed value of Config.StackUnits. NativeStackBytes is the native stack that a
	// thread offers. It is enough unless Program.NativeStack returns more.
	MaxStackUnits    = 1 << 20
	NativeStackBytes = MaxStackUnits * unitBytes
)

// NativeStack returns the bytes of native stack with which every execution reaches Config.StackUnits first. frames has
// the size in bytes of each compiled function's frame, by function index, without its incoming arguments.
//
// The weights of the counted functions on the stack add up to at most StackUnits. So their frames take at most
// StackUnits times the highest ratio of bytes to weight. Above them is at most one more function of the module: a leaf
// that is not counted, or the function that exceeds the limit. The rest are small helpers and the engine's trampolines.
func (p *Program) NativeStack(frames []uint32) uint64 {
	const (
		// After a tail call, a function's arguments are in no other frame. Each adds at least one unit to its weight.
		argumentBytes = 16
		helperBytes   = 1 << 20
	)
	var bytesAUnit, largest uint64
	for i, frame := range frames {
		largest = max(largest, uint64(frame))
		if i < len(p.weights) && p.weights[i] > 0 {
			bytesAUnit = max(bytesAUnit, uint64(frame/p.weights[i])+1+argumentBytes)
		}
	}
	return uint64(p.Config.StackUnits)*bytesAUnit + largest + helperBytes
}

// edit is a change to one instruction of a body.
type edit struct {
	instruction
	labels int // number of enclosing blocks, not counting the function body
}

// survey holds the results of scanning one function body.
type survey struct {
	weight uint32
	work   work // estimated compile work
	calls  bool
	edits  []edit // instructions to rewrite; valid until the next survey
}

// frame is an open block, loop or if in the scanned function.
type frame struct {
	base  int // height of the operand stack at its start
	block blockType
	loop  bool
	met   bool // the block is a branch target, so control flow may join there
	sets  int  // number of assignments to locals before the block began
}

// noTable is the value of walker.table when no open block is the target of a br_table.
const noTable = math.MaxInt

// walker tracks the height of the operand stack through a function body. For an invalid body the height is meaningless
// but harmless: it is only used as a number.
type walker struct {
	frames  []frame
	height  int
	highest int
	loops   int // number of loops among frames
	sets    int // number of assignments to locals so far
	table   int // index in frames of the outermost target of a br_table, or noTable
}

func (w *walker) top() *frame { return &w.frames[len(w.frames)-1] }

func (w *walker) apply(pops, push int) {
	w.height = max(w.height-pops, w.top().base) + push
	w.highest = max(w.highest, w.height)
}

func (w *walker) enter(f frame) {
	w.height = max(w.height-f.block.params, w.top().base)
	f.base, f.sets = w.height, w.sets
	w.frames = append(w.frames, f)
	if f.loop {
		w.loops++
	}
	w.apply(0, f.block.params)
}

func (w *walker) leave() {
	f := *w.top()
	w.frames = w.frames[:len(w.frames)-1]
	if f.loop {
		w.loops--
	}
	w.height = f.base
	w.apply(0, f.block.results)
}

// survey scans a function body to compute its stack weight, its compile work and the instructions to rewrite. The
// body's last byte must be its final end opcode. From rule set exactWork on, a function whose estimated compile work
// exceeds the limit is scanned again with a more precise estimate.
func (m *module) survey(r *reader, b body, typ FuncType) survey {
	start := *r
	s := m.walk(r, b, typ, nil)
	if s.work.units() > maxFunctionWork && m.rules >= exactWork {
		*r = start
		s = m.walk(r, b, typ, newFlow())
	}
	m.edits = s.edits
	return s
}

// walk makes one pass over a function body for survey. If f is not nil, walk uses it to count the SSA values that the
// compiler creates, instead of estimating them from the number of locals.
func (m *module) walk(r *reader, b body, typ FuncType, f *flow) survey {
	w := walker{frames: append(m.frames[:0], frame{block: blockType{results: len(typ.Results)}}), table: noTable}
	locals := b.localCount + len(typ.Params)
	s := survey{work: functionWork(locals, typ), edits: m.edits[:0]}
	count, vector := 0, b.v128
	if f != nil {
		locals = 0
	}

	// The precise estimate needs every instruction, and pricedLoads rewrites loads.
	maySkip := f == nil && m.rules != pricedLoads
	for r.err == nil && r.left() > 0 {
		if maySkip {
			n := m.skipSimple(r, &w, maxFunctionWork-s.work.units())
			count += n
			s.work.linear += n
		}

		var in instruction
		m.next(r, &in)
		if r.err != nil {
			return s
		}
		count++
		vector = vector || in.op == prefixSIMD
		if in.op == opEnd && len(w.frames) == 1 {
			if r.left() > 0 {
				r.fail("%d bytes after the end of the function", r.left())
			}
			m.frames = w.frames
			s.weight = weigh(w.highest+len(typ.Params)+len(typ.Results)+b.localCount, count, vector || hasVector(typ))
			return s
		}
		s.note(m, r, &in, len(w.frames)-1)
		if r.err != nil {
			return s
		}
		if f != nil {
			f.step(r, in)
			s.work.values = f.units()
		}
		if s.work.add(m, &w, &in, locals); s.work.units() > maxFunctionWork {
			r.failAt(in.start, "the function is too much work for the compiler: more than %d units of instructions, and branches times locals; split it, or build it optimised", maxFunctionWork)
			return s
		}
		m.step(&w, &in)
	}
	r.fail("function without an end")
	return s
}

func hasVector(t FuncType) bool {
	for _, list := range [][]ValType{t.Params, t.Results} {
		if slices.Contains(list, V128) {
			return true
		}
	}
	return false
}

func weigh(slots, instructions int, vector bool) uint32 {
	w := slots + instructions/instructionsAUnit
	if vector {
		w *= 2
	}
	return uint32(fixedWeight + w)
}

// note appends the instruction to s.edits if it must be rewritten, and checks its use of memory and labels. labels is
// the number of enclosing blocks. It does not see the instructions that skipSimple steps over.
func (s *survey) note(m *module, r *reader, in *instruction, labels int) {
	usesMemory := in.op == opMemoryGrow || in.op == prefixMisc &&
		(in.sub == miscMemoryInit || in.sub == miscMemoryCopy || in.sub == miscMemoryFill)
	if usesMemory && m.memory == nil {
		r.failAt(in.start, "memory instruction in a module without memory")
	}
	if (in.op == opBr || in.op == opBrIf || in.op == opBrTable) && int(in.index) > labels {
		r.failAt(in.start, "branch out of %d blocks, there are %d", in.index, labels)
	}
	tail := in.op == opReturnCall || in.op == opReturnCallIndirect
	drop := in.op == prefixMisc && (in.sub == miscDataDrop || in.sub == miscElemDrop)
	s.calls = s.calls || tail || in.op == opCall || in.op == opCallIndirect
	if usesMemory || tail || drop || in.op == opReturn || m.rules == pricedLoads && in.loads() {
		s.edits = append(s.edits, edit{instruction: *in, labels: labels})
	}
}

// step applies one instruction's effect on the operand stack.
func (m *module) step(w *walker, in *instruction) {
	switch in.op {
	case opBlock, opLoop:
		w.enter(frame{block: in.block, loop: in.op == opLoop})
	case opIf:
		w.apply(1, 0)
		w.enter(frame{block: in.block, met: true})
	case opElse:
		f := w.top()
		w.height = f.base
		w.apply(0, f.block.params)
	case opEnd:
		w.leave()
	case opCall, opCallIndirect:
		w.applyCall(*in, m.calleeType(*in))
	case opUnreachable, opBr, opBrTable, opReturn, opReturnCall, opReturnCallIndirect:
		w.height = w.top().base
	default:
		w.apply(in.pops, in.push)
	}
}

func (m *module) calleeType(in instruction) FuncType {
	if in.op == opCall || in.op == opReturnCall {
		return m.funcType(in.index)
	}
	return m.types[in.index]
}

func (w *walker) applyCall(in instruction, t FuncType) {
	if in.op == opCallIndirect {
		w.apply(1, 0)
	}
	w.apply(len(t.Params), len(t.Results))
}

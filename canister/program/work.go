package program

// An optimising compiler's time is not linear in the length of a function. At each control-flow join it creates an SSA
// value for every local that may differ between the paths, and at loop headers it does so before it knows which are
// needed. Its time is quadratic in the number of such values, blocks, loops and indirect calls. A module of 9 KB can
// take minutes and gigabytes to compile, or crash the compiler. This package therefore estimates each function's
// compile work, and rejects a module over the limit before the engine sees it. A unit of work is about one instruction,
// or 4 to 5 microseconds. The quadratic terms were measured.
//
//	function                        50 + locals/16 + (parameters+results)²/16
//	block, if, else, br, br_if      4 + locals/4 + carried
//	a target of br_table            8 + locals/4 + carried
//	loop                            4 + (loops around it + 1) × (1 + locals/4 + carried + locals²/1024)
//	end at a control-flow join      1 + merged
//	call                            4 + 2 × (parameters + results); 4 more if indirect
//	growing, bulk memory            8
//	any other                       1
//	in addition, per function       merged²/5000 + blocks²/2500 + loops²/100 + (indirect calls)²/150
//
// Here locals includes the parameters. carried is the number of parameters and results of a block, or of values passed
// by a branch. merged is an upper bound on the locals that are set within a block, if or loop. The largest functions of
// real programs, the main loops of interpreters, reach a third of the limit.
//
// Most locals of optimised code are set and read within one block, and then cost nothing at joins. So from rule set
// exactWork on, a function that exceeds the limit is estimated again. Type flow (flow.go) counts the SSA values that
// the compiler would create, and this term replaces those with locals and merged:
//
//	all values together             visits/4 + carried + 4 × merged + merged²/5000
//
// A main loop of 110 KB with 222 locals is 3 700 000 units by the first count and 200 000 by the second. It compiles in 0.8 s.
//
// The estimate misses some code. This module of 14 KB is accepted, and takes 16 s of CPU time and 1.4 GiB on a 2 GHz
// Xeon (cluster install on cluster up --nodes 1; the replica's CPU time and VmHWM from /proc):
//
//	echo '(module (global $g (mut i64) (i64.const 1)) (func (export "canister_update f") (local i64) global.get $g'
//	yes 'i64.popcnt i64.clz' | head -1250; echo 'local.set 0'
//	yes '(if (i64.eqz (global.get $g)) (then (global.set $g (local.get 0))))' | head -1000; echo '))'
//
// Cranelift has fixed limits for a function, such as 2^29 virtual registers and a frame of 1 GiB. By extrapolation, a
// larger module of this kind could reach the first after using hundreds of GiB.
const (
	maxFunctionWork = 500_000

	exactWork = 2 // the first rule set that uses the precise estimate
	moreWork  = 6 // the first that admits the work of the largest Go programs
)

// maxModuleWork returns the limit on the work of all functions together.
func maxModuleWork(rules uint64) int {
	if rules < moreWork {
		return 24_000_000
	}
	return 128_000_000
}

// work accumulates the estimated compile work of a function.
type work struct {
	linear                          int
	merged, blocks, loops, indirect int
	values                          int // work caused by SSA values (flow.units); set only in the precise estimate
}

// functionWork returns the compile work of a function without instructions.
func functionWork(locals int, typ FuncType) work {
	values := len(typ.Params) + len(typ.Results)
	return work{linear: 50 + locals/16 + values*values/16}
}

func (c *work) units() int {
	return c.linear + c.values + c.merged*c.merged/5000 + c.blocks*c.blocks/2500 + c.loops*c.loops/100 + c.indirect*c.indirect/150
}

// add adds the work for one instruction of a function with the given number of locals. Call it before the walker steps
// over the instruction. It does not see the instructions that skipSimple steps over.
func (c *work) add(m *module, w *walker, in *instruction, locals int) {
	units := 1
	switch in.op {
	case opBlock, opIf, opElse:
		units = 4 + locals/4 + in.block.params + in.block.results
		c.blocks++
	case opLoop:
		units = 4 + (w.loops+1)*(1+locals/4+in.block.params+in.block.results+locals*locals/1024)
		c.loops++
	case opBr, opBrIf:
		units = 4 + locals/4 + w.branch(int(in.index), false)
	case opBrTable:
		units = in.targets * (8 + locals/4 + w.branch(int(in.index), true))
	case opEnd:
		if w.meets() {
			merged := min(locals, w.sets-w.top().sets)
			units += merged
			c.merged += merged
		}
	case opLocalSet, opLocalTee:
		w.sets++
	case opCall, opReturnCall:
		t := m.calleeType(*in)
		units = 4 + 2*(len(t.Params)+len(t.Results))
	case opCallIndirect, opReturnCallIndirect:
		t := m.calleeType(*in)
		units = 8 + 2*(len(t.Params)+len(t.Results))
		c.indirect++
	case opMemoryGrow:
		units = 8
	case prefixMisc:
		if in.sub >= miscMemoryInit {
			units = 8
		}
	}
	c.linear += units
}

// branch marks the block with the given label index as a branch target. The parameter within is true for a br_table,
// which may also branch to the blocks nested in that block. It returns the number of values that the branch carries.
func (w *walker) branch(label int, within bool) int {
	at := len(w.frames) - 1 - label
	f := &w.frames[at]
	f.met = true
	if within {
		w.table = min(w.table, at)
	}
	if f.loop {
		return f.block.params
	}
	return f.block.results
}

// meets reports whether control flow may join at the end of the innermost block.
func (w *walker) meets() bool {
	if top := len(w.frames) - 1; top < w.table {
		w.table = noTable
	}
	return w.top().met || w.table != noTable
}

package program

import (
	"bytes"
	"math"
)

// Spent fuel is part of the replicated state, also after a trap, and stored rounds were counted by wasmtime 44. So
// the counter follows that engine exactly (crates/cranelift/src/func_environ.rs and bounds_checks.rs):
//
//  1. Entering a function costs 1. So does every instruction of Program.Wasm except nop, drop, block, loop, else,
//     end, return and unreachable.
//  2. A function keeps a running count, and updates it before control flow splits or joins.
//  3. It stores the count in the exported global before a call, return or unreachable, at its exit, and before a
//     memory access that is out of bounds at any address. Other traps report the count that was stored last.
//  4. It stops if no fuel remains at its entry or at the head of a loop.
//
// Rule set 5 adds stores to those of point 3 (meter_unsaved.go).
//
// The body keeps its label indices:
//
//	block                    ;; the target of failed checks
//	  load; check
//	  block (results) body end
//	  store; return
//	end
//	fuel = FuelExhausted; unreachable

// variable is a Wasm local or global that the generated code reads and writes.
type variable struct {
	get, set byte // the opcodes that read and write it
	index    uint32
}

// meteredFunc writes one function with its fuel counter.
type meteredFunc struct {
	meter  *meter
	r      reader
	out    []byte
	count  variable // holds the remaining fuel while the function runs
	owed   int64    // cost of the instructions since count was updated
	labels uint32   // branch depth of the block that a failed fuel check jumps out of
	dead   bool     // nothing is reachable before the next else or end

	unsaved  *unsavedFuel    // nil before TrapFuelRules
	segments map[uint32]bool // the data segments that the function uses without a helper
	probes   *probedFunc     // nil without probes
}

// write returns the function's locals and instructions.
func (f *meteredFunc) write(typ FuncType) []byte {
	f.declareCount(len(typ.Params))
	if f.probes != nil {
		f.out = f.probes.enter(f.out)
	}
	f.out = append(f.out, opBlock, blockVoid)
	f.load()
	f.owed, f.unsaved = 1, newUnsavedFuel(f.meter.p.Config.Rules)
	f.check()
	f.out = f.meter.appendBlock(f.out, typ.Results)
	for f.labels = 1; f.r.left() > 0; {
		if f.unsaved.due() && !f.dead {
			f.store()
		}
		// Padding that only costs fuel: charge for it, but do not emit it.
		if bytes.HasPrefix(f.r.data[f.r.pos:], spent) {
			f.r.pos += len(spent)
			f.spend()
			continue
		}
		var in instruction
		f.meter.next(&f.r, &in)
		f.before(&in)
		if f.probes != nil && !f.dead {
			f.out = f.probes.before(f.out, &in, f.r.data)
		}
		if in.op == prefixMisc && in.sub == miscMemoryInit {
			f.appendMemoryInit(&in)
		} else {
			f.out = append(f.out, f.r.data[in.start:in.end]...)
		}
		f.after(&in)
	}
	f.store()
	f.out = appendS64(append(f.out, opReturn, opEnd, opI64Const), FuelExhausted)
	f.set(f.meter.fuel)
	return append(f.out, opUnreachable, opEnd)
}

// declareCount copies the function's local declarations and adds an i64 local for the remaining fuel. A function that
// already has the most locals that the engine allows uses the global meter.spare instead. Functions can share that
// global, since each reloads it after every call.
func (f *meteredFunc) declareCount(params int) {
	groups, locals := f.r.u32(), uint32(params)
	start := f.r.pos
	for range groups {
		locals += f.r.u32()
		f.r.valType()
	}
	if locals+1+probeLocals > maxLocals {
		f.probes = nil
	}
	if locals >= maxLocals {
		f.count, f.out = f.meter.spare, append(f.out, f.r.data[:f.r.pos]...)
		return
	}
	f.count = variable{opLocalGet, opLocalSet, locals}
	added := []byte{1, byte(I64)}
	if f.probes != nil {
		added, f.probes.locals = append(added, probeLocalGroups...), locals+1
	}
	f.out = append(append(appendU32(f.out, groups+uint32(len(added)/2)), f.r.data[start:f.r.pos]...), added...)
}

// before adds the instruction's fuel cost to f.owed. Where control flow requires it, it also emits code that updates or
// saves the fuel counter before the instruction runs.
func (f *meteredFunc) before(in *instruction) {
	if f.dead {
		return
	}
	switch in.op {
	case opNop, opDrop, opBlock:
	case opLoop, opElse, opEnd:
		f.update()
	case opUnreachable, opReturn:
		f.store()
	case opIf, opBr, opBrIf, opBrTable:
		f.spend()
		f.update()
	case opCall, opCallIndirect, opReturnCall, opReturnCallIndirect:
		f.spend()
		f.store()
	default:
		f.spend()
		if size := in.accessSize(); size > 0 {
			f.beforeAccess(in, size)
		}
	}
}

// after emits the code that must follow an instruction: a fuel check at the top of a loop, a reload of the fuel counter
// after a call, or a copy of the result of memory.grow. It also tracks block nesting and unreachable code.
func (f *meteredFunc) after(in *instruction) {
	f.unsaved.step(in, f.r.data)
	switch in.op {
	case opBlock, opIf:
		f.labels++
	case opLoop:
		f.labels++
		f.check()
		if f.unsaved != nil {
			f.store()
		}
	case opEnd:
		f.labels--
		f.dead, f.owed = false, 0
	case opElse:
		f.dead, f.owed = false, 0
	case opCall, opCallIndirect:
		f.load()
	case opMemoryGrow:
		f.set(f.meter.grown)
		f.get(f.meter.grown)
	case opUnreachable, opReturn, opBr, opBrTable, opReturnCall, opReturnCallIndirect:
		f.dead = true
	}
}

// beforeAccess handles a load or store that is certain to trap, because its static offset and size alone exceed the
// memory's maximum. It emits code that first saves the remaining fuel in the exported global, as wasmtime 44 did.
//
// That engine adds an offset of more than 32 bits to the address first, which traps on overflow, and then treats the
// offset as 0. With such an offset the fuel is therefore saved only if the maximum is 0 and the sum does not overflow.
func (f *meteredFunc) beforeAccess(in *instruction, size uint64) {
	limit := f.meter.p.MemoryMax << 16
	switch {
	case in.offset <= math.MaxUint32 && in.offset+size > limit:
		f.store()
		f.dead = true
	case limit == 0:
		if in.pops == 2 {
			f.out = append(f.out, opDrop) // a store: drop its value to reach the address
		}
		f.out = append(appendS64(append(f.out, opI64Const), int64(^in.offset)), opI64LeU, opIf, blockVoid)
		f.store()
		// The check has consumed the operands, so emit a load from address 0, which traps in an empty memory. The
		// unreachable after it keeps the original instruction valid without operands.
		f.out = append(f.out, opEnd, opI64Const, 0, opI32Load, 0, 0, opUnreachable)
		f.dead = true
	}
}

func (f *meteredFunc) get(v variable) { f.out = appendU32(append(f.out, v.get), v.index) }
func (f *meteredFunc) set(v variable) { f.out = appendU32(append(f.out, v.set), v.index) }

// spend adds the cost of one instruction to f.owed.
func (f *meteredFunc) spend() {
	f.owed++
	f.unsaved.spend()
}

// update emits code that subtracts f.owed, the cost of the instructions since the last update, from the remaining fuel.
func (f *meteredFunc) update() {
	if f.owed == 0 {
		return
	}
	f.get(f.count)
	f.out = append(appendS64(append(f.out, opI64Const), -f.owed), opI64Add)
	f.set(f.count)
	f.owed = 0
}

func (f *meteredFunc) load() {
	f.get(f.meter.fuel)
	f.set(f.count)
}

func (f *meteredFunc) store() {
	f.update()
	f.get(f.count)
	f.set(f.meter.fuel)
	f.unsaved.saved()
}

func (f *meteredFunc) check() {
	f.update()
	f.get(f.count)
	f.out = appendU32(append(f.out, opI64Const, 0, opI64LeS, opBrIf), f.labels)
}

// The access sizes of loads and stores in bytes: indexed by opcode from opI32Load on, and by sub-opcode for vector
// instructions.
var (
	scalarAccess = [...]uint8{4, 8, 4, 8, 1, 1, 2, 2, 1, 1, 2, 2, 4, 4, 4, 8, 4, 8, 1, 2, 1, 2, 4}
	vectorAccess = [...]uint8{16, 8, 8, 8, 8, 8, 8, 1, 2, 4, 8, 16, 84: 1, 2, 4, 8, 1, 2, 4, 8, 4, 8}
)

// accessSize returns the number of bytes that a load or store accesses, and 0 for other instructions.
func (in *instruction) accessSize() uint64 {
	switch {
	case in.op >= opI32Load && int(in.op-opI32Load) < len(scalarAccess):
		return uint64(scalarAccess[in.op-opI32Load])
	case in.op == prefixSIMD && int(in.sub) < len(vectorAccess):
		return uint64(vectorAccess[in.sub])
	}
	return 0
}

package program

// A trap reports the count that the function stored last. Up to rule set 4, a loop without calls never stores it, so
// any amount of work before a trap can be free. From TrapFuelRules on, a function also stores the count at the head of
// each loop, and before more than MaxUnsavedFuel could accumulate on any path. A store before each instruction that can
// trap would be exact, but most of those are loads and stores, and it would double the memory accesses.
//
// The places of these stores depend only on Program.Wasm. They decide the fuel of a trap, so moving one needs a new
// rule set.
const (
	// TrapFuelRules is the first rule set that counts the work before every trap.
	TrapFuelRules = 5
	// MaxUnsavedFuel is the most fuel that an execution can use without being charged for it, if it ends in a trap.
	MaxUnsavedFuel = 1000
)

// unsavedFuel bounds the fuel that a function has used since it last stored its count, over all paths to the current
// instruction. One pass is enough: only branches to loops lead backwards, and the head of a loop stores the count.
type unsavedFuel struct {
	here   int
	blocks []unsavedBlock // the open blocks, outermost first; the first is the function's body
}

// unsavedBlock holds the bounds of the paths that join in an open block.
type unsavedBlock struct {
	loop  bool
	atEnd int // of the branches to its end
	// skipped is the bound of the path on which the condition of an if is false, until the else or end that it reaches.
	skipped int
}

// newUnsavedFuel returns the bound at a function's entry, which costs 1. It returns nil before TrapFuelRules.
func newUnsavedFuel(rules uint64) *unsavedFuel {
	if rules < TrapFuelRules {
		return nil
	}
	return &unsavedFuel{here: 1, blocks: make([]unsavedBlock, 1)}
}

// spend adds one unit of fuel. A nil u ignores it, like all other changes.
func (u *unsavedFuel) spend() {
	if u != nil {
		u.here++
	}
}

// saved records that the function has stored its count.
func (u *unsavedFuel) saved() {
	if u != nil {
		u.here = 0
	}
}

// due reports whether the function must store its count before the next instruction.
func (u *unsavedFuel) due() bool { return u != nil && u.here >= MaxUnsavedFuel }

// step follows the control flow of the instruction in, which was decoded from code and whose fuel has been spent.
func (u *unsavedFuel) step(in *instruction, code []byte) {
	if u == nil || len(u.blocks) == 0 { // only invalid code goes on after its last end
		return
	}
	top := &u.blocks[len(u.blocks)-1]
	switch in.op {
	case opBlock, opLoop:
		u.blocks = append(u.blocks, unsavedBlock{loop: in.op == opLoop})
	case opIf:
		u.blocks = append(u.blocks, unsavedBlock{skipped: u.here})
	case opElse:
		top.atEnd, u.here, top.skipped = max(top.atEnd, u.here), top.skipped, 0
	case opEnd:
		u.here, u.blocks = max(u.here, top.atEnd, top.skipped), u.blocks[:len(u.blocks)-1]
	case opBrIf:
		u.branch(in.index)
	case opBr:
		u.branch(in.index)
		u.here = 0
	case opBrTable:
		r := reader{data: code, pos: in.start + 1, end: in.end}
		for n := uint64(r.u32()) + 1; n > 0 && r.err == nil; n-- {
			u.branch(r.u32())
		}
		u.here = 0
	}
}

func (u *unsavedFuel) branch(label uint32) {
	if i := len(u.blocks) - 1 - int(label); i >= 0 && !u.blocks[i].loop {
		u.blocks[i].atEnd = max(u.blocks[i].atEnd, u.here)
	}
}

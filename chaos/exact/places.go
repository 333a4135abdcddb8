//go:build linux && amd64

package exact

// If address randomisation cannot be disabled, the kernel places mappings at random. The scheduler then assigns
// consecutive addresses, from firstPlace, to mappings that request no address.
const (
	firstMapping = 0x7000_0000_0000 // above Go's address hints, and far below the kernel's choices
	mappingGap   = 1 << 20          // gap between two mappings
)

// placeMapping makes an mmap call use the next sequential address, if that is free.
func placeMapping(t *thread) {
	before := t.regs
	size := (t.argument(1) + pageSize - 1) &^ (pageSize - 1)
	t.regs.Rdi, t.regsDirty = firstMapping+t.proc.mapped, true
	t.proc.mapped += size + mappingGap
	t.stopAtReturn = true
	t.onReturn = func() {
		at := t.regs.Rax
		t.regs = before
		t.answer(int64(at))
	}
}

//go:build linux && amd64

package exact

// If address randomisation cannot be disabled, the kernel places mappings at random. The scheduler then assigns
// consecutive addresses, from firstMapping, to mappings that request no address.
const (
	// firstMapping lies above Go's address hints, and far below the kernel's choices.
	firstMapping = 0x7000_0000_0000
	// mappingGap is the number of bytes that stay free between two mappings.
	mappingGap = 1 << 20
)

// placeMapping makes an mmap call use the next sequential address, if that is free.
func placeMapping(t *thread) {
	before := t.regs
	size := (t.argument(1) + pageSize - 1) &^ (pageSize - 1)
	t.regs.Rdi, t.regsDirty = firstMapping+t.proc.mapped, true
	t.proc.mapped += size + mappingGap

	// The program must find its argument registers unchanged after the call.
	t.stopAtReturn = true
	t.onReturn = func() {
		at := t.regs.Rax
		t.regs = before
		t.answer(int64(at))
	}
}

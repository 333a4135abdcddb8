//go:build linux && amd64

package exact

// If address randomisation cannot be disabled, the kernel places mappings at random. Mappings without a requested
// address are then assigned consecutive addresses here.
const (
	firstPlace = 0x7000_0000_0000 // above what Go asks for, and far below what the system takes
	guard      = 1 << 20          // between two places
)

// place has a call of mmap take the next place, if that is free.
func (sc *scheduler) place(t *thread) {
	before := t.regs
	size := (t.argument(1) + pageSize - 1) &^ (pageSize - 1)
	t.regs.Rdi, t.changed = firstPlace+t.of.mapped, true
	t.of.mapped += size + guard
	t.toEnd = true
	t.after = func() {
		at := t.regs.Rax
		t.regs = before
		t.answer(int64(at))
	}
}

//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
)

// mode says what kind of run this is. It is fixed before the program's first instruction.
type mode struct {
	// seed is Options.Seed.
	seed uint64
	// sealed is Options.Sealed.
	sealed bool
	// fakePID is Options.FakePID.
	fakePID bool
	// calm is set by Options.Calm and Options.Sealed. It turns off the counting of laps, and the shorter timeout of a
	// computation while a timer is near.
	calm bool
	// full is the opposite of wantsLight. A full run also intercepts tracedCalls, and audits auditedCalls.
	full bool
	// wantsLight is set by Options.Light, unless Options.Orders is set too.
	wantsLight bool
	// untraced is set if a light run goes on without ptrace. It stays false where the system lacks a feature for that.
	untraced bool
	// placesMappings is set if address randomisation could not be disabled, so that the scheduler chooses the addresses
	// of mappings (mappings.go).
	placesMappings bool
}

// intercepts reports whether a system call with this number is one that the seccomp filter may stop for the emulator.
func (m *mode) intercepts(call uint64) bool {
	return (m.full && slices.Contains(tracedCalls, uint32(call))) || (m.sealed && call == syscall.SYS_READLINKAT) ||
		call == syscall.SYS_MMAP || slices.Contains(slices.Concat(commonCalls, addressCalls), uint32(call))
}

// auditsCall reports whether the thread's pending system call is one of auditedCalls, and the run audits those.
func (m *mode) auditsCall(t *thread) bool {
	return m.full && slices.Contains(auditedCalls, uint32(t.call()))
}

// countsLaps reports whether the run counts the iterations of loops that wait for a flag (counters.go).
func (m *mode) countsLaps() bool { return m.full && !m.calm }

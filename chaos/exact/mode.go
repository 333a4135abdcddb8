//go:build linux && amd64

package exact

import (
	"slices"
	"syscall"
)

// mode says what kind of run this is. It is fixed before the program's first instruction.
type mode struct {
	seed       uint64
	sealed     bool
	fakePID    bool
	calm       bool // check for spin loops less often (Options.Calm)
	full       bool // observe the calls in observedCalls
	wantsLight bool
	untraced   bool // the light run is not traced
	// placesMappings is set if address randomisation could not be disabled, so that the scheduler chooses the addresses of
	// mappings (places.go).
	placesMappings bool
}

func (m *mode) intercepts(call uint64) bool {
	return m.full && slices.Contains(tracedCalls, uint32(call)) || m.sealed && call == syscall.SYS_READLINKAT ||
		call == syscall.SYS_MMAP || slices.Contains(slices.Concat(commonCalls, addressCalls), uint32(call))
}

// auditsCall reports whether the thread's pending system call is one of observedCalls, and the run observes those.
func (m *mode) auditsCall(t *thread) bool {
	return m.full && slices.Contains(auditedCalls, uint32(t.call()))
}

// countsLaps reports whether the run counts the iterations of loops that wait for a flag (counters.go).
func (m *mode) countsLaps() bool { return m.full && !m.calm }

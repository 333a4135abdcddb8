//go:build wasip1

package guest

import "github.com/lockstep-raft/lockstep/internal/gopackage/guest/state"

// internals gives access to Go's runtime beyond its API. It is nil for a version of Go whose runtime this package does
// not know. An upgrade then refuses what it cannot see, and the collector is left alone.
var internals runtimeInternals

type runtimeInternals interface {
	state.Heap

	// goroutines returns the program's goroutines, except the calling one.
	goroutines() []goroutine
	// markGoroutines marks the blocked goroutines. A goroutine loses its mark when it runs.
	markGoroutines()
	// afterFuncs returns the addresses of the functions that time.AfterFunc has scheduled, and that are still to run.
	afterFuncs() []uintptr
	// monotonicOrigin returns the address of the time from which monotonic readings count.
	monotonicOrigin() *int64
	// stackSize returns the size of the stack on which messages begin.
	stackSize() uintptr

	// pacer returns the collector's counters, and marking reports whether a cycle is under way.
	pacer() *pacer
	marking() bool
	// startCycle starts a cycle without waiting for it.
	startCycle()
	// assist does the smallest portion of a cycle's work.
	assist()
}

type goroutine struct {
	creator uintptr // the address of the go statement
	marked  bool
}

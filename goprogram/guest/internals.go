package guest

import (
	"reflect"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

// internals gives access to Go's runtime beyond its API. It is nil for a version of Go that is not supported. Upgrades
// are then refused, and the collector is left alone.
var internals runtimeInternals

// unsupportedGo explains why internals is nil. The builder sets it.
var unsupportedGo struct{ cause, advice string }

// unsupportedLoss is the loss that a module without internals saves. It is no refusal, so that the next version can
// still take the state.
func unsupportedLoss() state.Loss {
	return state.Loss{Name: "runtime.unsupported", Text: "the old module could not check its goroutines and timers, " +
		"which an upgrade would end: " + unsupportedGo.cause}
}

// requireInternals refuses to load a state without internals: loading assumes the layouts of the runtime's values.
func requireInternals() {
	if internals == nil {
		trap("the state cannot be kept: " + unsupportedGo.cause + ". " + unsupportedGo.advice)
	}
}

type runtimeInternals interface {
	state.Heap

	// pointerTypes is state.Config.TypesByString.
	pointerTypes(name string) []reflect.Type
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

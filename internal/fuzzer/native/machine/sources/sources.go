package sources

import (
	"time"

	"github.com/lockstep-raft/lockstep/internal/fuzzer/native/machine/protocol"
)

// Module is a module of the user's: the main one, one of go.work, or a directory that a replace directive names.
type Module struct{ Path, Dir string }

// Configure names the user's modules. It must be called once, before the first Enter.
func Configure(modules []Module) {}

// Available reports whether the standard library has the hooks.
func Available() bool { return false }

// Call describes the sources during one call of the machine.
type Call struct {
	// Now is the original clock, and Key selects the original random numbers.
	Now       time.Time
	Key       uint64
	Variation protocol.Variation
	// Constructor limits the control to the entering goroutine.
	Constructor bool
}

// Enter controls the sources until leave is called, which returns the sites that were read, in a fixed order. The
// goroutine that calls Enter must also call the machine.
func Enter(c Call) (leave func() []protocol.Site) { return func() []protocol.Site { return nil } }

// ReplaceTempDir makes every later TempDir of package testing return next(), and remove nothing. It returns false
// without the hooks.
func ReplaceTempDir(next func() string) bool { return false }

// UserFrames returns up to four of the user's innermost frames, as "store/a.go:12, store/b.go:7". It is for the deferred
// function that has recovered a panic. skip is the number of frames to leave out, with 0 for none but its own.
func UserFrames(skip int) string { return "" }

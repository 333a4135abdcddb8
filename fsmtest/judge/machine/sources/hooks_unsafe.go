package sources

import (
	"math/rand"
	"sync/atomic"
	"time"
	_ "unsafe" // for go:linkname
)

// The kinds of read, as the files that package stdlib adds number them.
const (
	readOrder = iota
	readSeed  // of a sync.Map, or of package maphash
	readClock
	readRandom
	readUnvaried // the name of a temporary file, or the seed of a map on the stack
	readSleep
)

// hooks is the variable that package stdlib adds to the runtime, with the same fields. In an unedited runtime this
// declaration is the only one, and it is zero.
//
//go:linkname hooks runtime.lockstepHooks
var hooks struct {
	// entered is the number of entered calls, or 1 with servesFixtures. The runtime calls read unless it is 0.
	entered atomic.Uint32
	// fixesSeeds gives all new hash tables the same seed.
	fixesSeeds bool
	// variesInit shifts the real clock, and changes the seeds of package maphash. Configure ends that.
	variesInit bool
	// servesFixtures is set while read is that of fixtures, whose clock keeps the real monotonic reading.
	servesFixtures bool
	read           func(kind int, goroutine uint64, sleep int64) (value uint64, controlled bool)

	// The runtime sets the rest. goroutine returns the ID of the caller's goroutine.
	goroutine func() uint64
	isOnHeap  func(*time.Location) bool
}

// generator holds the generator of math/rand's top-level functions.
//
//go:linkname generator math/rand.lockstepGenerator
var generator *atomic.Pointer[rand.Rand]

//go:linkname tempDir testing.lockstepTempDir
var tempDir func() string

// Available reports whether the standard library has the hooks.
func Available() bool { return hooks.goroutine != nil }

// ReplaceTempDir makes every later TempDir of package testing return next(), and remove nothing. It returns false
// without the hooks.
func ReplaceTempDir(next func() string) bool {
	tempDir = next
	return Available()
}

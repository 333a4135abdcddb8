//go:build linux && amd64

package exact

import "sync/atomic"

// progress counts the events of a run, so that each part can tell what has happened since it last looked.
type progress struct {
	resumes uint64 // number of times that a thread was resumed
	calls   int64
	// invisibleStop is set if the running thread's last stop was invisible to the program, such as a stop by the watchdog,
	// and so must not affect the schedule or the clock.
	invisibleStop bool
	running       atomic.Pointer[thread] // for the watchdog: runQueue.holder, or nil while the next one is chosen
	// waits is incremented whenever a thread is resumed, so that the watchdog can tell whether there was a stop since
	// it last looked.
	waits atomic.Uint64
}

//go:build linux && amd64

package exact

import "sync/atomic"

// progress counts the events of a run, so that each part can tell what has happened since it last looked.
type progress struct {
	// resumes counts the events that may have made a descriptor ready: a thread was resumed, other than to poll, or a
	// child process exited.
	resumes uint64
	// calls counts the intercepted system calls, without those whose stops were invisible.
	calls int64
	// invisibleStop is set if the current thread's last stop must not affect the schedule or the clock. An example is a
	// stop by the watchdog, whose moment depends on the host.
	invisibleStop bool
	// running is the thread whose next stop the tracer is waiting for, or nil. The watchdog reads it.
	running atomic.Pointer[thread]
	// waits is incremented before each such wait, so that the watchdog can tell whether there was a stop since its last
	// check.
	waits atomic.Uint64
}

package exact

// An Observer is shown chosen system calls of the program and its children, and can answer them. Its methods run on the
// tracing goroutine while no thread of the program runs, and take no virtual time. The run stays deterministic if the
// Observer is.
type Observer interface {
	// Calls returns filters that select the system calls to observe, at most 70. It is called once.
	Calls() []CallFilter
	// Observe is called just before the kernel executes a selected call. It is not called if the scheduler has already
	// answered the call itself.
	Observe(*Call)
}

// CallFilter selects the calls of system call Number for which Args[Arg]&Mask == Value.
type CallFilter struct {
	Number      uint32
	Arg         int
	Mask, Value uint32
}

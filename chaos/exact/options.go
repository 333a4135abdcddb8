package exact

import (
	"io"
	"time"
)

// Options configures a run. The zero value runs with seed 0.
type Options struct {
	// Seed is the source of all randomness.
	Seed uint64
	// Orders lets the seed also choose goroutine order and preemption points.
	Orders bool
	// Choices limits the number of scheduling choices that Orders makes; the default order applies afterwards. 0 means
	// no limit, and a negative value means no choices.
	Choices int
	// Quit shows which goroutine the last choice delayed. When the limit Choices is reached, the thread of that
	// goroutine gets SIGQUIT, so that a Go program prints all stacks, starting with that goroutine's.
	Quit bool
	// Next is like Quit, but shows the goroutine that runs in place of the delayed one.
	Next bool
	// Light makes signals and page faults run at native speed. The program must not start other programs or use the
	// network. It cannot be combined with Tests, Leaks, Deadlocks, Limit or PrivateNetwork. The program gets no huge
	// pages, and cannot count a thread's page faults: perf_event_open and getrusage(RUSAGE_THREAD) fail.
	Light bool
	// Calm makes the watchdog check the running thread less often, which is cheaper. It suits programs that seldom
	// spin, or block in a system call that is not intercepted, since those cases then take longer to detect. It also
	// turns off the counting of iterations in loops that wait for a flag.
	Calm bool
	// FakePID makes os.Getpid return a fixed, unused number in the program, but not in its child processes. It suits
	// programs that use the PID only in names.
	FakePID bool
	// Journal, if not nil, receives every event that affects the order of threads.
	Journal io.Writer
	// Observer, if not nil, is shown the system calls that it asks for. It cannot be combined with Light.
	Observer Observer

	// Tests seeds each top-level test of a Go test binary by its name, so that a test tends to run in the same way
	// whichever tests ran before it. Other programs are not affected.
	Tests bool
	// Leaks makes a test binary fail if goroutines are blocked for good after its last test. Start fails for any
	// program but a test binary of Go 1.26 or 1.27. See [Run.Finding].
	Leaks bool
	// Deadlocks ends the run when nothing can wake the program or, with Tests, its current test. See [Run.Finding].
	Deadlocks bool
	// Limit ends the run as unfinished after this much real time. 0 means no limit. See [Run.Finding].
	Limit time.Duration
	// PrivateNetwork gives the run a network namespace with only loopback, so that other runs cannot hold its ports.
	// Where the system forbids that, the run uses the host's network, and [Run.Lacks] says so. See [Run.ReachedOut].
	PrivateNetwork bool
	// Sealed makes several Go processes that talk over pipes and TCP on 127.0.0.1 repeat without warnings. It implies
	// PrivateNetwork, and Start fails where the system forbids that. The program must not spin, use UDP, or depend on
	// the IDs of its child processes, and it must do without the machine's counters, such as CPU time and disk space.
	// To mincore and PAGEMAP_SCAN, all its pages look resident.
	Sealed bool
}

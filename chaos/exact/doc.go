// Package exact runs a program deterministically: the run depends only on the program, its arguments, its files and a
// seed. Neither the program nor the Go runtime is rebuilt. It needs linux/amd64, but no privileges and no cgo.
//
// [Start] traces the program with ptrace, replaces its clock and its sources of randomness (image.go), and then runs
// one thread at a time:
//
//	watchdog ── stops a thread that makes no system call ──► scheduler (scheduler.go)
//	                                                           │  ▲
//	                            resumes one thread, running or │  │ stops (stops.go): an intercepted call
//	                            emulating its system call      ▼  │ (filter.go), a signal, clone, exec or exit
//	                                                     threads of all processes
//
// The scheduler is only the main loop. Each other job has a type of its own, and parts.go connects them:
//
//	runQueue, clock, sysmonDriver           which thread runs, virtual time, and the preemption of goroutines
//	emulator, futexes, poller, network      intercepted system calls
//	loader, lifecycle, signals              the start and end of programs and threads, and their signals
//	callAuditor, externalWaits, fileClock   calls and waits that depend on the host
//	patcher, stepper, spinDetector          breakpoints, single steps, and loops without system calls
//	explorer, testSeeder                    Options.Orders and Options.Tests
//	hangDetector, leakCheck                 findings
//	lightRunner, observation                Options.Light and Options.Observer
//
// # Terms
//
//   - An intercepted call is a system call that stops its thread, so that the scheduler can emulate it (filter.go).
//   - An audited call also stops its thread, but takes no virtual time, and mostly just raises a warning (audit.go).
//   - A hold is a delay that the seed imposes on a thread.
//   - A switch point is an instruction of Go's runtime at which a thread enters a goroutine (goroutine.go).
//   - A flag loop runs until another goroutine sets a flag, and a lap is one of its iterations (laps.go).
//   - As in Go's runtime, g is a goroutine, m a thread, g0 the goroutine on which a thread runs Go's scheduler, and P
//     the right to run Go code. Sysmon is the runtime's thread that preempts goroutines.
//
// # Sources of nondeterminism, and how they are removed
//
//	map and select order, math/rand   the runtime's initial random bytes (AT_RANDOM) come from the seed
//	random bytes                      the vDSO's getrandom derives them from the seed (random.go)
//	addresses                         address randomisation is disabled (fixAddresses)
//	time                              a read takes 100 ns or more; the clock jumps when all threads wait (clock.go)
//	thread order                      the scheduler emulates futex, yield, sleep and poll (futex.go, poll.go)
//	goroutine preemption              Go's sysmon runs only at chosen points (sysmon.go, goroutine.go)
//	loops that wait for a flag        their laps are counted (flagloops.go, counters.go, laps.go)
//	ports                             the program sees virtual port numbers (ports.go)
//	signals between processes         they take effect before the sender goes on (signals.go)
//	file times                        stat returns virtual times (filetimes.go)
//	other programs' ports             Options.PrivateNetwork gives the run a network namespace (network.go)
//	TCP's timers, counters, PIDs      Options.Sealed removes them, for a program that can do without (sealed.go)
//	resident pages                    with Options.Sealed, all pages look resident (residency.go)
//	counts of page faults             with Options.Light, they cannot be read (faultcounts.go)
//	child processes                   they share the clock and the scheduler (lifecycle.go)
//
// With Options.Orders the seed also explores schedules. It preempts goroutines at system calls (explorer.go) and source
// lines (breakpoints.go, lines.go, pages.go), and delays ("holds") them, either for a random time within a budget
// (delays.go) or by a random priority (ranks.go). With Options.Tests, these choices begin anew for each test
// (tests.go).
//
// # Findings
//
// The scheduler can end a run that is deadlocked or unfinished (hang.go, outside.go), and make a test binary fail if it
// leaks goroutines (leaks.go). To list the program's goroutines, it stops one of them at a call in the runtime or in
// package testing, and makes it call runtime.Stack first (hooks.go, inspect.go). It finds these places by name in the
// function table and by decoding their code (x86.go), so it needs no symbols. If a program lacks one of these places,
// it runs without the feature that needs it.
//
// # Light runs
//
// A traced program stops at each signal, which is slow if it tracks dirty pages by page faults. A light run (light.go)
// is traced only until the program starts; after that, seccomp reports its system calls. The program must not start
// other programs or use the network.
//
// # Invariants
//
//   - At most one thread runs: runQueue.current. A thread that is blocked in a system call stops when the call
//     returns (blocked.go).
//   - Threads join the run queue only while the running thread is stopped, so their order does not depend on the host.
//   - [Run.Doubts] warns of the remaining nondeterminism: see audit.go, bursts.go and localpeers.go. A light run
//     detects only the kind in localpeers.go, and sees real file times. Its program must avoid the other two kinds, and
//     not depend on file times.
//   - Options.Journal receives every event. It is written outside the program, so it does not change the run.
//   - Options.Observer sees a call only when its thread is about to resume, so no other thread runs in between.
//
// # Goroutines
//
// Start creates a tracing goroutine, locked to its thread. The kernel kills the program if that thread exits. A second
// goroutine, watchdog.watch, only sends signals.
//
// # Sources
//
// The manual pages ptrace(2), seccomp(2), vdso(7) and futex(2). The Go runtime: os_linux.go (startup), sysmon and
// retake in proc.go, vdso_linux.go, symtab.go, and findGoroutineLeaks in mgc.go.
//
// Running one thread at a time comes from rr (O'Callahan and others,
// "Engineering Record And Replay For Deployability", 2017). Hermit (facebookexperimental/hermit) adds virtual time.
package exact

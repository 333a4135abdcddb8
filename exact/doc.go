// Package exact runs a program so that its run is a function of the program, its arguments, its files and a seed. The program is not
// changed, and neither is Go's runtime. It needs no privileges and no C. It runs on Linux, on amd64.
//
//	Start ─► the program, stopped before its first instruction ─► prepare (image.go): chance from the seed, the clock on a page of ours
//	                                                                   │
//	watchdog ── stops a thread that makes no call ──►┐                 ▼
//	                                                 baton (scheduler.go): one thread runs at a time
//	                                                 │  ▲
//	                             resume, with or     │  │ stops (stops.go): before a call that is heard (filter.go),
//	                             without the call    ▼  │ at a signal, a new thread, a new program, an end
//	                                                 threads of all processes
//
// # What is chance in a program, and what removes it
//
//	order of maps and select, math/rand, keys of hashes   the bytes that a program starts with come from the seed (AT_RANDOM)
//	random bytes                                          the vDSO's getrandom makes them from the seed (random.go)
//	addresses                                             the same ones each time (fixAddresses)
//	the time                                              a counter: each look at it takes 100 ns or more; when all wait, it jumps (clock.go)
//	which thread goes on                                  the baton: futex, yield, sleep, poll are answered here (futex.go, poll.go)
//	when Go takes the processor from a goroutine          its monitor gets turns when it is needed (monitor.go)
//	                                                      and where the thread runs a goroutine (goroutine.go)
//	where a goroutine is interrupted, with Orders         the seed chooses calls (orders.go) and source lines (breakpoints.go, lines.go)
//	how long it then waits                                the seed chooses, within a budget (delays.go)
//	ports                                                 the program sees numbers of ours (ports.go)
//	child processes                                       they take part, with the same clock and baton (stops.go)
//
// # Light runs
//
// A traced program stops at each signal. One that finds out by page faults what is written has thousands of them a second. A light run
// (light.go) is traced only until the program begins; then seccomp tells of its calls. It must start no other program and use no network.
//
// # Invariants
//
//   - At most one thread runs, but for those that are away: they wait in a call that blocks, and stop at its end (blocked.go).
//   - Whatever gets in line does so at a stop of the thread that has the baton. So the order does not depend on the machine.
//   - What depends on it all the same is a doubt, and Run.Doubts tells it: see observed.go, filetimes.go, bursts.go and neighbours.go.
//     A light run is not watched for the first three. Its program must keep such chance out of what it does.
//   - Options.Journal sees each event. It is written outside the program, and so it does not change the run.
//
// # Goroutines
//
//	Start's own, on a thread of its own    traces the program from start to end; the system ends the program with that thread
//	watchdog.watch                         sends signals, and decides nothing
//
// # Sources
//
// The manual pages ptrace(2), seccomp(2), vdso(7) and futex(2). Go's runtime: os_linux.go (how a program starts), sysmon and retake in
// proc.go, vdso_linux.go, symtab.go. The idea of one thread at a time is rr's (O'Callahan and others, "Engineering Record And Replay For
// Deployability", 2017). Hermit (facebookexperimental/hermit) has virtual time besides.
package exact

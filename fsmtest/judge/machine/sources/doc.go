// Package sources controls the clock, random numbers, map order and the time zone in the process of a machine.
//
// It is compiled into the user's test binary, and finds out by itself whether the standard library has the hooks of
// package stdlib. Without them it controls nothing.
//
// While a call is entered, the runtime reports each read of a source. The stack decides what the read gets:
//
//	stack, from the read outwards                     clock and random numbers    map order    Site
//	the user's code, perhaps through other libraries  the call's, or varied       the same     yes
//	a logger, metrics or a tracer, then the user's    the call's                  fixed        no
//	a database, the network or Raft, then the user's  real                        fixed        no
//	none of the user's before a folder _lockstep      real                        fixed        no
//
// Before Configure, a read with a test file on its stack gets the same value in each process: see fixtures.go.
//
// Under the race detector, ShiftClock takes the place of Enter, and controls only the clock.
//
// # Invariants
//
//   - An original value depends only on Call.Now, Call.Key, the frames from the user's line to the read, and the reads
//     and sleeps since the first read through those frames in this call. So it is the same in each process. The one
//     exception is a loop that has read the clock for over a second: see call.elapsed.
//   - The hook runs on any goroutine that may block, and is never called from within itself. Code that holds mu outside
//     the hook must read no source: it must not range over a map, or create one on the stack.
//
// The package starts no goroutines.
package sources

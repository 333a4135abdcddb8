// Package record runs the unit tests of a Go package, and returns the calls that they make of its program. Those are
// valid calls, which no generator could guess.
//
//	source ─▶ a call of package tap in each method (instrument.go) ─▶ test binary, without what does not compile
//	                                                                   │  (compile.go)
//	sequences (sequences.go) ◀── a log of calls ◀── one process for each test, in the sandbox (run.go)
//
// To tap a method is to insert a statement at its beginning that logs each call.
//
// Package stdlib gives each test the same clock, random numbers and map order each time. A test that fails with those
// runs again without them (repeat.go).
//
// A raft.FSM logs only its entries, through package logtap (machine.go, entries.go). It can do so in a command that
// the user names, too (command.go).
//
// The native judge tests a server: a package with a raft.FSM, whose tests may need sockets and disks. One Binary logs
// entries when it runs a test, and nothing when it serves the machine to the judge (server.go). The tests that most
// likely apply entries run first (order.go). A Suite keeps each test's logs in the user's cache (cache.go). A log is
// stale if an earlier version of the tests has produced it. After an edit, a search can start with the stale logs while
// the tests run again (suite.go, suiterun.go).
//
// # Invariants
//
//   - A test that fails, hangs, crashes or does not compile costs only the calls that it has not made yet.
//   - A test's own verdict is never a verdict on the program.
//   - Suite.Record returns no stale log, and no test that a recording with an empty cache would leave out.
//   - Time, memory and the size of a Recording are bounded, whatever the tests do.
//
// # Goroutines
//
// Tests and the methods of Suite run some processes concurrently, and wait for them.
package record

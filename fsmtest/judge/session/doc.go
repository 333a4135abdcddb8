// Package session drives a raft.FSM that runs in the user's test binary. A run is a list of operations, each of which
// runs and prints itself.
//
//	[]Op ─▶ Session.Do ─▶ requests to a process of the Host ─▶ an Outcome, and a *Failure or nil
//	    ╰─▶ Story.Print ─▶ the steps of a report
//
// # Invariants
//
//   - The package decides no severity. It returns every failure as a value, whose text is only for people.
//   - A call's clock and random numbers follow from its place in the log (clock.go), so equal lists make equal calls.
//
// # Goroutines
//
// A Host has one Session at a time, and both belong to one goroutine. The operations in overlap.go start a second one,
// and wait for it. During an Interrupt, the sandbox's supervisor runs the code of watch.go.
package session

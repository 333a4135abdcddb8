// Package process runs the test binary of a raft.FSM in the sandbox, and exchanges the messages of package protocol
// with it.
//
// # Invariants
//
//   - Every call returns: with a response, or with Ended once the process has exited or a time limit has killed it.
//   - After Stop, the process has been reaped, and writes no more output.
//
// # Goroutines
//
// A Process has one goroutine for the sandbox's supervisor, and one that reads responses. Calls may overlap. A slow
// one gets a further goroutine, which asks the process why it waits.
package process

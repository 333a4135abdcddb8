// Package defect decides which traps of an ordinary Go package fail a test, and names them for //lockstep:accept.
// It also finds the losses of an upgrade to the same module (witness.go).
//
//	runtime error          a defect
//	unsendable result      a defect
//	nil dereference        no defect if Lockstep may have generated the pointer, or it may be the Raft of a server
//	the program's panic    a rollback
//	a limit, a long wait   not judged here
//
// # Invariants
//
//   - A decision on a trap needs only the module and the trap's text, so all test commands agree.
//   - A raft.FSM and a module in another language have no Rules.
//
// # Goroutines
//
// The package starts none. Rules are safe for concurrent use.
package defect

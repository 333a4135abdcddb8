// Package raftfsm finds a state machine for hashicorp/raft in the user's source, and writes the adapter that makes it a
// program. docs/reference/raft-fsm.md says what users may rely on. Each heuristic is described beside its code.
//
//	Scan (syntax only) ─▶ go list ─▶ Find ─▶ type (machine.go) ─▶ constructor (constructor.go) ─▶ Adapter
//	                                           └─▶ state on disk, or cgo? (obstacle.go) ─▶ a test's outline (outline.go)
//
// Risks (risk.go) names what tests cannot show: methods that write the replicated fields (replicated.go) outside the
// log (writer.go), and arguments of the constructor that entries depend on (constructor_use.go).
// ServerFields (serverfield.go) finds the fields that a guessed creation may lack.
// NeverSnapshots (snapshot.go) finds a machine that keeps its whole log.
// Branches (dispatch.go) finds the code for each kind of command, and Rejections (rejection.go) the code that refuses
// one. A search uses both to see which kinds it has applied with success.
//
// # Words
//
//   - An entry is one command in Raft's log, as Apply gets it.
//   - The server is the user's code around the machine, which starts Raft. Tests do not run it.
//   - The adapter is a generated file that creates the machine, and passes bytes to its Apply as entries.
//   - An outline is a suggested lockstepFSM function, which a refusal prints for the user to complete.
//   - A dispatch is the code that selects a branch by the kind of a command, such as a switch.
//
// # Invariants
//
//   - A machine is recognized by the shape of its methods, since some programs have their own copy of raft.
//   - The adapter holds no data. The program's state is the user's value, and the log's index belongs to package guest.
//   - Reach may miss code that only a library calls. So it never excuses a difference between replicas.
//
// The package runs no commands, and starts no goroutines.
package raftfsm

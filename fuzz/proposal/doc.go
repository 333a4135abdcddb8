// Package proposal turns the unit tests of a Go package into sequences for a search to judge.
//
//	Open ─▶ Source: the recorded tests, and the binary of the native search (fuzz/native)
//	          └─▶ Job.Search, for each job ─▶ sequences that have failed natively
//	                                      └─▶ Job.Next: the tests, and samples
//
// A sample is a remixed sequence that did not fail, such as one that reaches new code.
//
// A raft.FSM has no native search. RecordEntries returns its logs, which the search mixes itself.
//
// # Invariants
//
//   - It judges nothing. A native failure counts only once the module has failed too.
//   - Nothing that the user's tests or native code do is an error. It becomes part of the Summary.
//   - A sequence makes only calls that the target's Config allows.
//
// # Goroutines
//
// A Source is immutable. Each of its Jobs belongs to one goroutine at a time.
package proposal

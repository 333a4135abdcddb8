// Package effects answers what the user's code may do: write state, lock, or read files, the clock or randomness. All
// analyses of the source ask it, so that they agree.
//
//	gosource.Code ─▶ Program (SSA) ─▶ Graph (calls, by VTA) ─▶ Sites, Of
//
//	graph.go    builds SSA for the user's packages, and their call graph
//	pointsto.go points-to sets: the abstract locations that a value may refer to
//	summary.go  Writes, Reports and Escapes: a summary of each function, computed to a fixed point
//	call.go     the effects of one call, for that summary
//	external.go Locks, Files, Clock and Randomness, by reachability in the call graph
//	library.go  functions without a body: the table of libraries, then naming conventions
//	path.go     access paths: the fields through which a function reaches a value
//	field.go    WrittenFields: the fields of its receiver that a method writes
//	argument.go Tracker: where a constructor keeps an argument, and what a method does with it
//	taint.go    the Tracker's taint propagation through one function
//	stores.go   Fields: where a field gets its values
//	nil.go      NilUses: where the value of a field panics if it is nil
//
// # Answers
//
// Yes means that some path through the source has the effect, and No that none has, within the limits below. The
// answers between them mean that the source does not show it, and each caller chooses which way to err there. An answer
// has the type Certainty. It also caps the answers derived from a fact: a sure write through a pointer that is only
// Likely to lead to the state is a Likely write of the state.
//
// A function with a body is judged by its body, never by its name. Libraries are loaded without bodies. So their
// functions are judged by package library, and otherwise are unknown. A name can then make the answer Likely or
// Unlikely, but never Yes or No.
//
// # Limits
//
//   - The analysis is flow-insensitive: conditions and the order of statements are ignored. A function that is
//     mentioned counts as called.
//   - Reflection, package unsafe and assembly are invisible, except as calls of a library.
//   - A call of a library has the effects of the functions that are passed to it. A library may also call methods of
//     its arguments, such as String. Their writes are missed. Their other effects count only for encoding methods, and
//     for the methods of the parameter's interface.
//   - An append to spare capacity is no write.
//
// The package reads no files and starts no goroutines. Its types are not safe for concurrent use.
package effects

// Adding an analysis of the user's code:
//
// Call `Sites` or `Of` of `goprogram/internal/effects`, and keep no list of names of your own. An accusation needs at
// least the answer `Likely`, and a proof that no data is lost needs `No`.
//
// A warning or refusal belongs in `goprogram/internal/upgrade` if it concerns upgrades, in `goprogram/gosource/raftfsm`
// if it concerns a `raft.FSM`, and otherwise in `goprogram/gobuild/lint.go`.

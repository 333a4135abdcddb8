// Package effects answers what the user's code may do: write state, lock, or read files, the clock or randomness. All
// analyses of the source ask it, so that they agree.
//
//	gosource.Code ─▶ Program (SSA) ─▶ Graph (calls, by VTA) ─▶ Sites, Of
//
//	graph.go    builds SSA for the user's packages, and resolves their calls
//	origin.go   finds the variables whose data a value refers to
//	write.go    Writes, Reports and Keeps: reads a function, and summarizes it for its callers
//	call.go     the same for a call
//	outside.go  Locks, Files, Clock and Randomness, from the code that is reached
//	library.go  functions without a body: the table of libraries, then conventions
//	path.go     finds the fields through which a function reaches a value
//	field.go    WrittenFields: the fields of its receiver that a method writes
//	argument.go Tracker: where a constructor keeps an argument, and what a method does with it
//	value.go    follows such a value through one function
//	stores.go   Fields: where a field gets its values
//	nil.go      NilUses: where the value of a field panics if it is nil
//
// # Answers
//
// Yes means that some path through the source has the effect, and No that none has, within the limits below. All
// between them is unknown, and each caller says which way it errs there.
//
// A function with a body is judged by its body, never by its name. Libraries are loaded without bodies. So their
// functions are judged by package library, and otherwise are unknown. A name can then make the answer Likely or
// Unlikely, but never Yes or No.
//
// # Limits
//
//   - Conditions and the order of statements are ignored, and a function that is mentioned counts as called.
//   - Reflection, package unsafe and assembly are invisible, except as calls of a library.
//   - A library's caller is charged with the functions that it passes. Of the methods that the library may call, such
//     as String, it is not charged with the writes, and with the other effects only for encoders and for the methods of
//     a parameter's interface.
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

// Package hints holds what the source of a Go package says about the values in its messages. The Candid interface
// loses it: there, an enum is a plain text or integer, and an array is a list of any length.
//
//	gobuild.Build ─▶ Section, in the module ─▶ Load ─▶ Hints.Of(a type in the interface) ─▶ generated arguments
//
// # Invariants
//
//   - Hints guide the generation of arguments, and name the constants in what is printed. No round depends on them.
//     clustertest checks by them that a model has the program's types, and a leader that an upgrade keeps its clients.
//   - Load ignores what does not fit the interface, which the user may have replaced.
//
// The package starts no goroutines. Hints are immutable once loaded.
package hints

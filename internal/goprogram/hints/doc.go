// Package hints holds what the source of a Go package says about the values in its messages. The Candid interface
// loses it: there, an enum is a plain text or integer, and an array is a list of any length.
//
//	gobuild.Build ─▶ Section, in the module ─▶ Load ─▶ Hints.Of(a type in the interface) ─▶ generated arguments
//
// # Invariants
//
//   - Hints guide the generation of arguments, and name the constants in what is printed. No replica reads them. Only
//     clustertest judges by them: they tell whether a model has the program's types.
//   - Load ignores what does not fit the interface, which the user may have replaced.
//
// The package starts no goroutines. Hints are immutable once loaded.
package hints

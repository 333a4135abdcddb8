// Package typed generates the calls of a Go package much as a hand-written property test does: an enum has one of its
// constants, an amount is small, and an ID is one that an earlier call returned. It learns the rest from which calls
// succeed.
//
//	value.Call: the sequence so far ─▶ facts, each with its place (place.go, memory.go)
//	Generator.Next ─▶ a method whose prerequisites have succeeded (method.go)
//	                ─▶ for each place in its argument (argument.go):
//	                     a literal of its type (literal.go, text.go), or a fact from a linked place (link.go, namesake.go)
//	Generator.Learn ─▶ the rates of success of these choices (choice.go), and the call that came furthest (climb.go)
//
// # Invariants
//
//   - An argument is valid Candid of the method's types, except that Next may omit empty fields (see calltext.OmitEmpty).
//   - Every choice keeps some probability, however often it has failed. Refused calls have bugs too.
//   - The calls depend only on the random numbers, the hints and the results that Learn was given.
//
// # Goroutines
//
// The package starts none. A Generator belongs to one goroutine, as do the lists of calls that it is given.
package typed

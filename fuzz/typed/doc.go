// Package typed generates the calls of a Go package much as a hand-written property test does: an enum has one of its
// constants, an amount is small, and an ID is one that an earlier call returned. It learns the rest from which calls
// succeed.
//
//	value.Call: the sequence so far ─▶ facts, each with its place (place.go, pool.go)
//	Generator.Next ─▶ a method whose prerequisites have succeeded (method.go)
//	                ─▶ for each place in its argument (argument.go):
//	                     a literal of its type (literal.go, text.go), or a linked fact (link.go, name_group.go)
//	Generator.Learn ─▶ the rates of success of these choices (choice.go), and the call that came furthest (climb.go)
//
// # Terms
//
//   - A place is a position in a method's arguments or reply, such as order.items[].id.
//   - A fact is a value that an earlier successful call had at some place.
//   - A literal is a newly generated value.
//   - A link is a learned dependency of a place in an argument on the facts of another place.
//   - A style is the random mix of methods and values of one sequence.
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

// Package value reads the values in Candid messages, for the packages that generate, reuse and shrink them. It needs no
// engine and no random numbers.
//
//	message ─▶ Cache: its parts ─▶ Fact: one value, with its Class (facts.go, class.go)
//	   └─────▶ List: the arguments and replies of a sequence (list.go)
//	type ────▶ Sizes: its smallest value; Signature: the arguments of a method (types.go)
//
// Call lists the successful calls of a Go package (call.go). A Reference ties a value in an argument to the Path in a
// reply from which it came (reference.go, path.go).
//
// times.go encodes and simplifies the times and durations of a Go package. round.go finds the amounts and durations
// among a module's constants. splice.go replaces values in a message.
//
// # Invariants
//
//   - Messages and facts are shared, and never modified.
//   - A Cache changes no result. It is bounded, and a message over MaxMessageBytes has no parts.
//
// # Goroutines
//
// The package starts none. A Cache, a List and a Sizes each belong to one goroutine.
package value

// Package generate generates the arguments of calls. It needs no engine: an Environment supplies the application's
// state.
//
//	Signature ─▶ Generator.Argument ─▶ for each value, a source from the current mix (generator.go)
//	                                     small, round, boundary, fresh (scalar.go, times.go, gotext.go)
//	                                     earlier: Environment.Messages, and learned arguments; whole structs (record.go)
//	                                     module: the dictionary (constants.go), and a Go package's hints (hint.go)
//
// # Invariants
//
//   - If the interface declares a method, a generated or mutated argument is valid Candid of its types.
//   - Generation ends for recursive types too: after MaxValues values, the rest are the smallest of their types.
//   - The results depend only on the random numbers, the constants and the Environment.
//
// # Goroutines
//
// The package starts none. A Generator belongs to one goroutine.
package generate

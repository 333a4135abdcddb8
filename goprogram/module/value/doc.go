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

// Adding a kind of value:
//
// Most Go types need no code. If a type's generated texts do not parse, add a row to `formats` in
// `goprogram/gobuild/examples.go`. If a value reads badly in a state, extend `goprogram/module/gostate/familiar.go`.
//
// Add a kind only if the search must compute with its values, as it does with `time.Time` and `time.Duration`. A kind
// is a Candid record with reserved field names.
// `git grep -E 'IsGoTime|"time", "(Time|Duration)"|value\.(Time|Duration)'` finds most places that know these two.
//
//  1. Declare the record in `goprogram/gobuild/interface.go`, and encode it in `goprogram/guest/codec`. Extend `isScalar`
//     and `hinter.add`. Keep reading the type's former encoding, which saved sequences hold.
//  2. Give it a text, as `canister/candid/gotime.go` does. Give it a JSON form in `goprogram/module/candidjson`,
//     `goprogram/module/clientjson` and `goprogram/internal/derive`.
//  3. Convert it for Go tests, in `clustertest/internal/values` and `fuzz/native/gotest`.
//  4. Add it to the argument of `Echo` in `goprogram/gobuild/testdata/calls/calls.go`, and to
//     `docs/reference/go-packages.md`.
//  5. To generate and shrink it as a whole, give it a `Class` in `goprogram/module/value/class.go`, and cases in the
//     generators and the shrinker of `fuzz`.
//  6. If an upgrade cannot copy its fields, give it a `class` in `goprogram/guest/state/shape.go`. That is a new format
//     version.

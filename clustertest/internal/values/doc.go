// Package values converts the arguments and results of a module's methods between Go values and bytes. It is guided by
// the module's Candid interface, so it serves Go packages and other modules alike:
//
//	Candid                  Go
//	bool, text, floats      bool, string or a type with MarshalText and UnmarshalText, floats
//	integers                any integer type that holds the value, or big.Int
//	opt T                   *T, or T if it is not null
//	vec T                   slice or array; a map if T is a pair
//	record                  struct; names may differ in letter case and underscores, and a tuple goes by position
//	variant                 struct of pointers of which one is set, or a string for a case without a value
//	principal               string; see [Names]
//	Go's time and duration  time.Time, time.Duration
//	JSON value              any type that encoding/json converts in both directions
//
// A single result of the type variant { Ok; Err } is a Go function's results and its error. A method without an
// interface takes and returns one string or []byte.
//
// A Go package gets its calls in JSON, unless release 0.5.0 or an earlier one has built it. Their values pass through
// encoding/json, as in the module. Candid then gives the spelling of a call in a saved case.
package values

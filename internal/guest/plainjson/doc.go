// Package plainjson reads and writes ordinary Go values in JSON, at a fraction of the cost of encoding/json.
//
//	reflect.Type ──Plans.Of──▶ Plan: kinds, offsets and field names     once for each type
//	text ──Plan.Read──▶ variable ──Plan.Append──▶ text                  in each call
//
// Package exactjson is the definition. This package either has the same result or declines, and the caller then passes
// the value to exactjson. So this package has no errors of its own. Keys that are not UTF-8 may be in another order,
// and a value is written although it has a struct that exactjson's hooks cannot enter.
//
// Both directions convert bools, numbers, strings, []byte and time.Time, and structs, slices, arrays, maps and pointers
// of them. A struct is unknown if it has an embedded pointer, an unusual tag, or names that collide.
//
// Append also looks into interfaces and calls marshalers, and passes only an unknown part to exactjson. That keeps the
// fuel for a byte of any result low. It declines an error, and very deep nesting.
//
// Read runs none of the program's code, so its declining has no effect. It declines a value as soon as it meets one of
// these:
//
//   - an interface, an unknown struct, or a type with a marshaler or unmarshaler;
//   - invalid UTF-8, an unpaired surrogate, a repeated or unknown field, a repeated key, or very deep nesting;
//   - anything else that is an error.
//
// The strings, slices, maps and pointers that Read makes alias neither the text nor each other.
// A slice grows as in encoding/json, since its capacity decides whether the program's appends share memory.
//
// The tests compare the two packages on generated types and texts.
package plainjson

// Package plainjson reads and writes ordinary Go values in JSON, at a fraction of the cost of encoding/json.
//
//	reflect.Type ──Plans.Of──▶ Plan: kinds, offsets and field names     once for each type
//	text ──Plan.Reader──▶ variable ──Plan.Append──▶ text                in each call
//
// Package exactjson is the definition. This package either has the same result or declines, and the caller then passes
// the value to exactjson. So this package has no errors of its own. Keys that are not UTF-8 may be in another order,
// and a value is written although it has a struct that exactjson's hooks cannot enter.
//
// Both directions convert bools, numbers, strings, []byte and time.Time, and structs, slices, arrays, maps and pointers
// of them. A struct is unknown if it has an embedded pointer, an unusual tag, or names that collide.
//
// Both also handle interfaces, call marshalers and unmarshalers, and pass only an unknown part to exactjson. That keeps
// the fuel for a byte low. Both decline an error, and very deep nesting. The reader also declines invalid UTF-8, an
// unpaired surrogate, and a repeated field or key. exactjson then calls the value's methods again.
//
// The strings, slices, maps and pointers that the reader makes alias neither the text nor each other.
// A slice grows as in encoding/json, since its capacity decides whether the program's appends share memory.
//
// The tests compare the two packages on generated types and texts.
package plainjson

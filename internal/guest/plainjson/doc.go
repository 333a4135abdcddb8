// Package plainjson reads and writes ordinary Go values in JSON, at a fraction of the cost of encoding/json.
//
//	reflect.Type ──Plans.Of──▶ Plan: kinds, offsets and field names     once, at installation
//	text ──Plan.Read──▶ variable ──Plan.Append──▶ text                  in each call
//
// Package exactjson is the definition. This package either has the same result or declines, and the caller then passes
// the value to exactjson. This package has no errors of its own and runs none of the program's code, so declining has
// no effect.
//
// It converts bools, numbers, strings, []byte and time.Time, and structs, slices, arrays and pointers of them. It
// declines a value as soon as it meets one of these:
//
//   - a map, an interface, a type with a marshaler or unmarshaler, or a field with the option "string";
//   - a struct with an embedded pointer, an unusual tag, or names that collide;
//   - invalid UTF-8, an unpaired surrogate, a repeated or unknown field, or very deep nesting;
//   - a time whose zone has an offset with seconds, or a pointer to nil;
//   - anything else that is an error.
//
// Read allocates only the value's own strings, slices and pointers, which alias neither the text nor each other. A
// slice grows as in encoding/json, since its capacity decides whether the program's appends share memory. Append
// allocates only if the buffer is too small.
//
// The tests compare the two packages on generated types and texts.
package plainjson

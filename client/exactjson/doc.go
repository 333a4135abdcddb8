// Package exactjson converts values as encoding/json does, except that a value arrives equal or its conversion fails.
//
//	value ──encoding/json/v2──▶ text ──encoding/json/v2──▶ value
//	  └── check.go: errors, and whether the text needs the corrections of marshal.go
//
// The text differs from that of encoding/json in these parts:
//
//   - A marshaler with a pointer receiver is called in maps and interfaces too. MarshalText is called for each map key
//     that UnmarshalText reads.
//   - In a string that is not UTF-8, the byte 0xNN becomes the unpaired surrogate \udcNN, as in Python's surrogateescape.
//     Another reader gets U+FFFD for it, as it would from encoding/json.
//   - A time whose zone has an offset with seconds, which RFC 3339 drops, is written in UTC.
//   - A large float64 in an interface has an exponent, so that the reader does not take it for an integer.
//
// Go's own rules stay: unexported fields, json:"-", omitempty and omitzero, and the types inside an interface. A type
// that declares both a marshaler and an unmarshaler is trusted, except for the mistakes that roundtrip.go looks for.
//
// Modules and generated clients get a copy of this package, so it imports only the standard library. Its caches draw
// random numbers on first use.
package exactjson

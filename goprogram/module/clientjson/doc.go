// Package clientjson writes the arguments of a Go package's methods as a client of /v2/json would.
//
// A search generates, mutates and shrinks arguments in Candid. That has no absent field, no nil list and no time zone,
// and its decoder calls few of the program's unmarshalers. So some calls are translated before they are sent:
//
//	go/types ──derive──▶ Table, in a section of the module
//	                       │
//	Candid argument ──▶ Writer ──▶ JSON array ──▶ the module's encoding/json
//	                       ▲
//	                     Values, for what the argument lacks: the input of an unmarshaler, an any
//
// The package also has the host's side of the JSON values in Candid messages (value.go), and replaces generated
// values that JSON lacks (repair.go).
//
// # Invariants
//
//   - A Writer's output is valid JSON. Only the module decides what it means, so a wrong Table costs refused calls, and
//     never causes a value that a client cannot send.
//   - Equal arguments and equal random numbers give equal output.
//
// # Goroutines
//
// The package starts none. A Table is immutable, and a Writer belongs to one goroutine.
package clientjson

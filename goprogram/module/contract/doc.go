// Package contract describes the JSON that the clients of a Go package send and get, and finds the changes between two
// versions that would break a deployed client. It also writes that JSON as schemas, for OpenAPI.
//
//	go/types ──derive──▶ a section of the module ──Parse──▶ Contract ─┐
//	an earlier release's module ──its Candid interface──▶ Contract ───┴──▶ Breaks
//
// # Invariants
//
//   - A break follows from the types alone. It says nothing of what clients do use.
//   - A type that writes or reads its own JSON, and a protobuf message, is not looked into.
//
// The package starts no goroutines. A Contract is immutable.
package contract

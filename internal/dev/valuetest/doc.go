// Package valuetest tests that a value arrives as it was sent between a generated client and a real module, or the call
// fails.
//
// The test generates a program with random types, builds it with the Go in PATH, and installs it on a node. A second
// program calls it through the generated client. Both copy package sample, so each can make the same value from a seed,
// and describe one without JSON. An echo would miss two errors that cancel each other.
//
// Two more tests use such a node: for the fuel of large results, and for a TypeScript client from OpenAPI.
package valuetest

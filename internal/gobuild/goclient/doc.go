// Package goclient generates the typed Go client of a program, for `cluster build --client`.
//
// The client is one file: a method for each update and query, the program's sentinel errors, and a copy of the
// packages transport and exactjson. It imports the standard library, and the packages of the types in its signatures.
//
// A value arrives equal, or its call fails, or the generator has warned: exactjson corrects encoding/json where it can,
// types.go finds the types that cannot be decoded, and losses.go those whose values can change.
//
// Of a method's signature, a call asserts only the number of results. So it goes on working after a compatible upgrade.
package goclient

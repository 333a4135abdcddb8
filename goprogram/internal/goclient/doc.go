// Package goclient generates the typed Go client of a program, for `cluster build --client`.
//
// The client is one file: a method for each update and query, and a frame with New and the table of the program's
// errors. All else is the library, the packages client and exactjson. The user's module gets one copy of those
// (library.go), so that its go.mod need not require Lockstep.
//
// A value arrives equal, or its call fails, or the generator has warned: exactjson corrects encoding/json where it can,
// types.go finds the types that cannot be decoded, and losses.go those whose values can change.
//
// Of a method's signature, a call asserts only the number of results. So it goes on working after a compatible upgrade.
package goclient

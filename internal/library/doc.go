// Package library is the one table of the libraries that Lockstep knows, by their exact import paths. A path that only
// resembles a row's, as catalog resembles log, is unknown. Each caller decides which way it errs in that case.
//
// The rows are in table.go, and [Library] says how to add one. Users' test binaries get a copy of this package, so it
// imports only the standard library.
package library

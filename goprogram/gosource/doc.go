// Package gosource describes the loaded source of a user's program: every package of the build as `go list` reports
// it, and the syntax and types of the user's own. Package gobuild fills a [Code], and its analyses query it.
//
// A Code has the one index of the user's syntax (index.go): the declaration of an object, the references to it, and the
// nodes around a node. syntax.go has the common questions about an expression, such as which function a call names.
//
// The package reads no files, runs no commands and starts no goroutines. A Code belongs to one goroutine, since a
// query may extend its index.
package gosource

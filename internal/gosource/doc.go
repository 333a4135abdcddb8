// Package gosource describes the loaded source of a user's program: every package of the build as `go list` reports
// it, and the syntax and types of the user's own. Package gobuild fills a [Code], and its analyses query it.
//
// The package reads no files, runs no commands and starts no goroutines.
package gosource

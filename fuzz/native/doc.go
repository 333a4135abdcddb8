// Package native has what the packages below it need to run a user's Go package on the host, where it is some fifty
// times as fast as in a module.
//
//	in Lockstep         compiled into the user's test binary
//
//	record ───────────▶ record/tap                    the calls that the package's unit tests make
//	       ╰──────────▶ record/logtap                 the entries that a raft.FSM applies
//	proposal ─────────▶ search/remix, search/probe    recombines those calls, and proposes sequences
//	gotest                                            turns a failure into a plain Go test
//	       ╰── wire ──╯                               what the two sides exchange
//
// The user's module cannot import Lockstep, so the packages on the right are copied into it, through an overlay: a set
// of files that the go command sees in place of, or in addition to, those on disk (overlay.go). The test binary then
// runs as a Process in the sandbox (process.go).
//
// # Invariants
//
//   - The user's code runs only in the sandbox, apart from a record.Command, which the user has named.
//   - Nothing is written to the user's module: edited and added files exist only in an overlay.
package native

// Package search builds and runs the native search of a Go package. Package remix is the search itself.
//
//	Build: source ─▶ a probe in each block ─▶ a test binary with package remix, and without the user's tests
//	Run:   Request ─▶ one process in the sandbox ─▶ its reports, or the sequence in which it has crashed
//
// Nothing that it returns is a verdict: the caller replays it in the module.
//
// Run may be called from several goroutines.
package search

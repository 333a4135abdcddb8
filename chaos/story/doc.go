// Package story holds the one form in which all commands describe the failure of a Go program: numbered calls, each
// with its time, its result, its log lines and the fields that it changed.
//
//	a fuzzer's sequence, a test's run ──────────────▶ record.Recorder ─▶ Story ─▶ Lines, for a terminal
//	the log of a cluster ─▶ diagnose ─▶ shrunk calls ──┘                      └─▶ HTML, JSON
//
// This package does not make a Story, so that reports need no state machine. It also keeps the rounds of a chaos run,
// from which one is made (roundlog.go).
//
// # Invariants
//
//   - A Story changes no verdict. If it cannot be made, a note says why.
//   - Lines and HTML escape the program's text, so it cannot forge a line or a tag.
//   - A Story's size is bounded (see package record), and it says what was cut.
//
// The package starts no goroutines.
package story

// Package diagnose explains a false property of a Go program from the log of the cluster in which it failed.
//
//	log (log.go) ─▶ the rounds again, exactly (rounds.go) ─▶ the state of the failing round, for the report (report.go)
//	                  │ the program's calls, with their times
//	                  ▼
//	                the calls alone, without Raft (calls.go) ── fail in the same way ─▶ shrunk: "It needs no faults"
//	                                                         └─ otherwise ────────────▶ the last rounds, with their changes
//
// # Invariants
//
//   - A log is used only if the property is false after the verdict's round in its replay too. A replica's log may end
//     in rounds that were never committed.
//   - "It needs no faults" is said only after a replay of the calls has failed the same property with the same text,
//     apart from numbers and quoted strings.
//   - Effort is limited by work, not by a clock, so the result for one log repeats.
//   - The package runs after the verdict, and changes neither that nor the log.
//
// The package starts no goroutines.
package diagnose

// Package policy decides what becomes of an observation about a raft.FSM: a violation, a warning or nothing.
//
//	search, upgrades, drill ── an Observation: a set of facts ──▶ Classify ──▶ the first row that matches ──▶ Severity
//
// # Invariants
//
//   - The package is pure. It starts no process or goroutine, and sees no message, path or value.
//   - Each subject ends with a row that matches everything, and no row is hidden by earlier ones.
package policy

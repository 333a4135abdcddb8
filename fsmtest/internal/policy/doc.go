// Package policy decides what becomes of an observation about a raft.FSM: a violation, a warning or nothing.
//
//	search, upgrades, drill ── an Observation: a set of facts ──▶ Classify ──▶ the first matching rule ──▶ Severity
//
// A rule is an entry of the table in table.go: the facts that must hold, the facts that must not, and a severity.
//
// # Invariants
//
//   - The package is pure. It starts no process or goroutine, and sees no message, path or value.
//   - Each subject ends with a rule that matches everything, and no rule is hidden by earlier rules.
package policy

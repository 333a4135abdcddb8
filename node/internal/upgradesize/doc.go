// Package upgradesize warns before the state of a Go package becomes too large for an upgrade. Its owner would be stuck
// with that code until data is deleted.
//
//	state ──gostate──▶ counters of the Go heap ──estimate──▶ fuel and bytes ──half of a ceiling──▶ log, status
//
// It also estimates the memory that a replica needs for an upgrade, by which the leader may refuse it (peak.go).
//
// It only reads the program's memory, so it works for modules of every release, and affects no outcome. A Monitor has
// one goroutine.
package upgradesize

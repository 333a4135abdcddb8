// Package dryrun rehearses an upgrade on a copy of a cluster's state, in this process.
//
//	checkpoint ─▶ package preflight ─▶ fsm.Explorer ─▶ the upgrade ─▶ the old and the next version ─▶ Report
//
//	their fields and properties                                   dryrun.go
//	the next one and a new installation of its module             settings.go
//	their answers to calls with values from the old state         behavior.go, queries.go, json.go, updates.go
//
// # Invariants
//
//   - The checkpoint is only read. No timer, call or outcall runs, and each update is undone, so all that differs is
//     the upgrade's doing.
//   - Properties and queries run at one time before and after, so no answer changes by the clock.
//   - An answer counts as changed only if it stays so under other random numbers (repeat.go).
//   - The verdict is Succeeds only if all fields were compared and all properties have answered. Answers are a sample,
//     and affect it only on request.
//   - Work is bounded in calls, fuel and bytes, and never by the clock.
//
// The package starts no goroutines.
package dryrun

// Package dryrun rehearses an upgrade on a copy of a cluster's state, in this process.
//
//	checkpoint ─▶ fsm.Explorer ─▶ properties ─▶ the upgrade ─▶ properties ─▶ Report
//	                                 └──── memory before, memory after ────▶ gostate.CompareUpgrade
//
// # Invariants
//
//   - The checkpoint is only read. No timer, call or outcall runs, so all that differs is the upgrade's doing.
//   - The properties are judged at one time before and after, so none becomes false by the clock.
//   - The verdict is Succeeds only if all fields were compared and all properties have answered.
//
// The package starts no goroutines.
package dryrun

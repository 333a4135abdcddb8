// Package fsmlog has the logs that the judge gives to a raft.FSM: their types, their form as Raft would deliver them,
// and the mixes of recorded logs.
//
//	tests, files ─▶ Log ─▶ Inputs ─▶ Mixer ─▶ entries ─▶ check.Script
//
// # Invariants
//
//   - Within the entries of a script, indexes rise and terms never fall, whatever a test has recorded.
//   - All random choices come from the caller's generator.
//
// The package runs nothing. All jobs of a search share one Inputs and one Mixer.
package fsmlog

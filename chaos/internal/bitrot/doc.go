// Package bitrot implements the fault corrupt-page: it flips a bit of a checkpoint file in place, so that a running
// replica sees the change through its mappings.
//
//	Choose ─▶ Bit.Flip ─▶ a full audit ─▶ the replica stops, and repairs itself
//
// A message that read the page before the audit could make a correct cluster diverge. In a run, a [Gate] around the
// state machine therefore holds back all messages and queries meanwhile. The package starts no goroutines.
package bitrot

// Package raftdrill judges the folders of real hashicorp/raft nodes with the user's raft.FSM.
//
//	restart.go      each snapshot restores, and each node's log replays. Is this the server's machine?
//	determinism.go  two replays agree, also with another clock, map order and random numbers
//	compare.go      a snapshot plus the log is the next snapshot, of that node or of another
//	pairs.go        which snapshots are compared, and the states that two nodes' restarts reach
//	lineage.go      members with different entries, and snapshots that a recovery has left behind
//	timing.go       replies that differ only in times
//	writer.go       the last entry that wrote a field which differs
//
// Restoring and replaying need little memory besides that of the machine. A comparison holds several decoded states,
// each with 24 bytes for every replayed command.
//
// # Invariants
//
//   - Both sides of a comparison take one route (state.go): Restore, the log, Persist, and Restore on a new machine.
//     So memory that no snapshot holds is never compared, nor is the encoding of a snapshot.
//   - Without Options.ShowState, no result or error has a key, a value, or text from a machine that has seen data.
//   - Snapshots that the machine writes go to files without names. Its own folder is removed when it ends.
//   - While there is doubt that the machine is the server's, nothing that it does is a violation.
//
// # Goroutines
//
// One machine runs at a time, each in a new process. Run calls Options.Progress on its own goroutine.
package raftdrill

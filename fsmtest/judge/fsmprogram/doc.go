// Package fsmprogram describes a test binary that serves a raft.FSM. Package fsmbuild creates the description, and the
// search and the drill read it.
//
// # Invariants
//
//   - A Program does not change once a search has begun, so its jobs share it without a lock.
//   - A Generator belongs to one goroutine.
package fsmprogram

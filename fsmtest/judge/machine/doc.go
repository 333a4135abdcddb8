// Package machine serves a raft.FSM from inside the user's test binary. It does what the judge in Lockstep's process
// asks for, and decides nothing.
//
//	Request ──▶ server (server.go) ──▶ lockstepFSM, in a test of its own (instance.go)
//	                 │                 Apply, Snapshot, Persist, Restore, under package sources (calls.go, sink.go)
//	Response ◀───────╯                 images of replies and of the state (observe.go)
//
// # Invariants
//
//   - One machine lives at a time.
//   - The package and those below it compile with hashicorp/raft from v1.0.0 on. It reaches newer parts by reflection.
//   - A panic of the machine ends only its call.
//   - It keeps each entry (entries.go) and, on request, each result (results.go), to see later changes.
//     The entries and snapshots of a real node are streamed instead (files.go).
//
// # Goroutines
//
// Each request has a goroutine, since Persist and Apply overlap. The judge keeps all other calls apart, as raft does.
// Under the race detector, one request runs readers and a writer concurrently (overlap.go).
package machine

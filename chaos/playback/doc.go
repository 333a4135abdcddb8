// Package playback lets the clients of a cluster play the sequences of a fuzzer's corpus.
//
//	corpus ──rehearsal without Raft──► Script ──Encode──► workload.Load.Corpus ──► Player ──► Client, Client, …
//
// The search ran each sequence alone, from the initial state and on its own clock. On a cluster, a sequence meets the
// state that others have left. So a Script holds each call with the time and the reply that it had alone, and a track
// (track.go) adapts the call:
//
//   - A value that an earlier reply of the sequence held is replaced by the one that the cluster replied in its place.
//   - A time keeps its distance from the present.
//   - If a call fails that succeeded alone, it is tried again with other replies' values, or with a new name or number,
//     which the rest of the sequence then uses too.
//
// Unit tests share their setup, so their calls have further rules (unittests.go). Their waits and their slow
// calls are limited (waits.go, slow.go).
//
// values.go finds such values in Candid, and in the JSON or protobuf within its texts and blobs. A command that
// package command knows is decoded first, so its kind stays as it is.
//
// # Invariants
//
//   - A sequence has one call in flight, so its calls keep their order whichever clients send them.
//   - The adaptations are guesses. They only choose calls, and no verdict depends on them.
//   - No adapted value bypasses the unmarshaler of its type, unless the program has replied it as that type.
//   - A Player's choices depend only on the script, the seed, the clock and the order of its clients' calls.
//
// The package starts no goroutines. A Player is safe for concurrent use, and a Client is not.
package playback

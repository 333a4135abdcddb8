// Package client is the part of a generated client that is the same for all programs. The generated file has the typed
// methods, and describes its program to New.
//
//	Update, Query ─▶ send ─▶ attempt ─▶ a request of its own, or a line of a stream
//	Watch ─▶ one poll after the other ─▶ send
//
// cluster build --client copies this package into the user's module, so it imports only the standard library. All
// clients of a module share that copy, and are generated one at a time: a change here must keep older generated files
// compiling. A process can hold several copies, so other packages recognize its errors and hooks by their methods.
//
// Frequent calls share a stream (streamslot.go, stream.go), which has a goroutine that reads the responses.
//
// A watch is a sequence of long polls (watch.go), if possible on a connection of its own (pollconns.go).
//
// An attempt (attempt.go) times out only while nothing arrives. One that may be on a dead connection, or waits behind a
// large response, gets a second request (hedge.go).
//
// A call or watch runs on its caller's goroutine. A hedge has its own, as has a poll's cut-off (cutoff.go). Probes run
// on timers of the replicaRouter, at most one for each replica, and only while a replica owes a response, a call is
// being retried, or another replica may be the leader.
package client

// Package client is the part of a generated client that is the same for all programs. Package goclient copies its
// files into the client, so no user imports it; it is a package so that it can be tested and measured.
//
// The code must compile in any user's module. So it imports only the standard library, and uses nothing that is newer
// than Go 1.21. It avoids min, max, clear, new and delete, which a package that the client joins may declare.
//
// The exported methods of Client are the program's, and CloseClient. The generator renames that one and all private
// names where they would clash with the user's, so no identifier may be both the client's and the standard library's.
//
// Frequent calls share a stream (streamslot.go, stream.go), which has a goroutine that reads the responses.
//
// A watch is a sequence of long polls (watch.go), if possible on a connection of its own (pollconns.go).
//
// A call or watch runs on its caller's goroutine. Probes run on timers of the replicaRouter, at most one for each
// replica, and only while a replica owes a response, a call is being retried, or another replica may be the leader.
package client

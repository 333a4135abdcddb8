// Package leaderproxy gives a cluster under faults one address that keeps working. It is an HTTP reverse proxy in front
// of the replicas' client ports.
//
//	command ──► proxy ──► the leader, once there is one that is neither down nor suspended
//
// That hides the faults from the client. A direct proxy only records and counts. It has a front for each replica, which
// refuses connections while its replica does, and loses some replies.
//
//	command ──► front 1 ──► replica 1
//	        └─► front 2 ──► replica 2
//
// # Invariants
//
//   - A request is sent again only if it certainly did not run, or if it cannot take effect twice (repeatable).
//     A direct proxy sends none again.
//   - A direct proxy shows its client only what a replica or a network could.
//   - Once an attempt may have run, the client is never told that its request was refused.
//   - A request counts as a call only if the replica reports that a canister's method ran.
//   - Every attempt has its own connection, or is a line of a stream. So a refused connection proves that nothing was
//     sent, and net/http never repeats a request by itself.
//   - Each line of a generated client's stream counts as a request; see package callstream.
//
// # Goroutines
//
// One goroutine accepts connections. Each repeatable attempt starts another, which cancels the attempt when the leader
// changes. Each front of a direct proxy probes its replica in a goroutine. Streams of calls have those of package
// callstream. Close ends them all, and the opening of such a stream within a second.
package leaderproxy

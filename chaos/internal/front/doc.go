// Package front gives a cluster under faults one address that keeps working. It is an HTTP reverse proxy in front of
// the replicas' client ports.
//
//	command ──► front ──► the leader, once there is one that is neither down nor suspended
//
// # Invariants
//
//   - A request is sent again only if it certainly did not run, or if it cannot take effect twice (repeatable).
//   - Once an attempt may have run, the client is never told that its request was refused.
//   - Every attempt has its own connection. So a refused connection proves that nothing was sent, and net/http never
//     repeats a request by itself.
//
// # Goroutines
//
// One accepts connections, and each attempt has one that watches for a new leader. Close ends them all.
package front

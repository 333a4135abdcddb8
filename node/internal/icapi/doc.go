// Package icapi answers the requests of the Internet Computer's HTTP interface on the leader. Package httpapi routes
// them, checks token and origin, and forwards them. docs/internet-computer/clients.md describes the interface to users.
//
//	Route ► Parse ► Service.Answer ► authenticate ┬ call.go:      admit ► Submit ► certifier.go
//	                                              ├ query.go:     current state ► Query ► node signature
//	                                              └ readstate.go: current state ► paths ► certificate
//
// The state root is not the Internet Computer's state tree. So the leader builds a small tree for each answer, and
// signs it with a public test key. A threshold signature would prove nothing more among replicas that trust each other.
//
// # Invariants
//
//   - Service.Answer may be called again for the same request, on any leader, because the state machine runs each
//     request ID at most once (fsm.Request).
//   - Before admit's rejection of a call goes to the client, a linearizable read confirms that the call has not already
//     run.
//   - A certificate carries the time of a round, never the wall clock. So if it has no status for a request, and its
//     time is past the request's expiry, that request will never run. If the newest round is too old for a certificate,
//     a read first triggers an empty round.
//   - A web page cannot call the management canister, either directly or through the emulated cycles ledger, which
//     turns updates into management calls (system_canister_stubs.go).
//
// The package starts no goroutines. Calls that finish at about the same time share one signature, which one of their
// handlers computes.
package icapi

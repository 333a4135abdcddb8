// Package outcall carries out canisters' HTTP outcalls (service.go), and has the two sources of their responses.
// A [Client] sends requests to the hosts that an operator allows. [Answers] takes them from a file and sends
// nothing.
//
// # Invariants
//
//   - A Client connects only to an allowed host and port. It follows no redirect, uses no proxy and presents no
//     certificate.
//   - The address that a name resolves to is checked just before connecting, so no name leads to a replica's port.
//   - A request is sent once, on a connection of its own.
//
// An error matches fsm.ErrOutcallRefused if it is permanent, so that a retry would fail too.
//
// service.go describes the goroutines.
package outcall

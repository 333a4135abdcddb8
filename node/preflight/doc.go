// Package preflight finds the reasons to refuse an upgrade before it is proposed. The leader and the dry run share it.
//
//	the two modules ─────────────────────────────▶ clients that would get wrong values    clients.go
//	the state, and a scratch copy of the canister ▶ a heap that would be lost             heap.go
//	                                              ▶ an argument that would have no effect argument.go
//	the replicas' estimates ─────────────────────▶ too little memory                      memory.go
//
// These checks depend on the host, or on code that may change, so they cannot be part of a round. Invariants are: see
// package fsm/invariant. A Go package refuses the losses that only it can see by itself.
//
// The package also reads a module before it is proposed (readmodule.go), names the invariants that guard an upgrade
// (guard.go), and warns before a state is too large for one (size_monitor.go).
//
// # Invariants
//
//   - The cluster's state is only read, and is never copied. So a check costs little memory, whatever the state's size.
//   - A finding names fields, and never quotes a value: the output of a deployment is often kept.
//
// Only a SizeMonitor starts a goroutine, which runs from Start until Close.
package preflight

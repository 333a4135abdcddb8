// Package probe is what the instrumented packages of a raft.FSM import. It imports nothing of the user's, nor raft or
// testing, so any package can.
package probe

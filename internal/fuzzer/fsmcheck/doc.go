// Package fsmcheck judges a raft.FSM that runs natively, in the user's test binary.
package fsmcheck

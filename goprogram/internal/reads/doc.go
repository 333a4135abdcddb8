// Package reads finds the lines of the user's code that read a field. They help the owner of a raft.FSM to decide
// whether a difference in that field matters.
//
// It sees only selectors. An encoder, or a copy of the whole struct, reads a field without one, so no verdict may
// depend on the result.
package reads

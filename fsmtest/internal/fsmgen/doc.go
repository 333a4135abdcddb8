// Package fsmgen generates the commands of a raft.FSM that runs natively. It makes no value itself, but connects the
// judge to the packages that do so for a module.
//
//	inferred forms, hints ─▶ package typed ────╮
//	recorded entries ─▶ generate.Mutated ──────┴─▶ command.Entries.Data ─▶ fsmcheck ─▶ the machine
//	           the values of later commands ◀── arguments, indexes and replies (reply.go) ◀──╯
//
// # Invariants
//
//   - A command is well-formed, and of a kind that the source shows. The server may still never propose it.
//   - The commands depend only on the seeds, the times, the recorded logs and the outcomes.
//
// # Goroutines
//
// The package starts none. A generator belongs to one goroutine.
package fsmgen

// Package fsmgen generates the commands of a raft.FSM that runs natively. It generates no values itself, but connects
// the judge to the packages that generate the arguments of a module.
//
//	inferred forms, hints ─▶ package typed ────╮
//	recorded entries ─▶ generate.Mutated ──────┴─▶ command.Entries.Data ─▶ fsmcheck ─▶ the machine
//	           the values of later commands ◀── arguments, indexes and replies (reply.go) ◀──╯
//
// A form is the encoding of one kind of command, as the build has inferred it from the source. Kinds that panic, crash
// or hang are paused or dropped, and hang.go decides which kind is to blame for a hang.
//
// # Invariants
//
//   - A command is well-formed, and of a kind that the source shows. The server may still never propose it.
//   - The commands depend only on the seeds, the times, the recorded logs and the outcomes.
//
// # Goroutines
//
// The package starts no goroutines. A generator belongs to one goroutine.
package fsmgen

// Package fuzzcmd implements "cluster fuzz": its flags, its output, and the files that it saves, such as the HTML page.
// Package fuzz runs the search of modules, and package fsmcmd runs the native judge of a raft.FSM.
//
//	flags ─┬▶ runApplication: modules, then the native run (fuzz.go) ────┬▶ runner.Result ─▶ finish (output.go)
//	       ╰▶ runNativeMachine: a package with lockstepFSM (machine.go) ─╯
//
// text.go formats the result as text.
//
// A field difference is a violation that only a field of a raft.FSM in memory has shown. The output has a table of
// those for each machine, with one row for each field. Any other violation has a consequence, and is printed with its
// story.
//
// A campaign of "cluster chaos" searches too. It announces that with [Phases], and saves a violation with a [Saver].
package fuzzcmd

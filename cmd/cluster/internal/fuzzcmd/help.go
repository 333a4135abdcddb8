package fuzzcmd

// fuzzHelp and fuzzExample fit on one screen of 24 lines.
const fuzzHelp = "" +
	`Searches for a sequence of log entries, calls or faults that breaks your state machine, shrinks it,
and saves it. It runs without Raft, and learns valid calls from your unit tests, in a sandbox.

A raft.FSM must be deterministic, and lose nothing in snapshots and crashes (docs/raft-fsm.md).
Any Go package can state rules in methods named Invariant… (docs/fuzzing.md).

COMMAND runs outside the sandbox. The entries that it applies go to --corpus, and may hold secrets.

Exit codes: 0 no violation was found, 1 a violation, 2 undecided, 3 the search could not run.`

const fuzzExample = `  cluster fuzz --module ./store                                    search for 30 seconds
  cluster fuzz --module ./store --replay fuzz/                     check a fix
  cluster fuzz --module ./store --race                             also look for data races
  cluster fuzz --module ./store --corpus corpus -- go test ./...   record a raft.FSM's entries
  cluster fuzz --module ./store --upgrade-from git:v1.4.0 --fail-on upgrade-differences`

const fuzzOtherLanguages = "See docs/internet-computer/testing.md for rules, callers and ${NAME} in arguments."

const fuzzOtherLanguagesExample = "" +
	`  cluster fuzz --module bank.wasm --module shop.wasm --init 'shop=(principal "${bank}")'`

// fuzzFailOnUsage is the help of --fail-on. Its lines fit beside the column of flags.
const fuzzFailOnUsage = "treat these `warnings` as violations:" + `
"upgrade-differences": with --upgrade-from, an unusual
  old entry has another effect on the new raft.FSM
"rollback": with --upgrade-from, the old raft.FSM cannot
  continue from a snapshot of the new one
"disk-errors": with lockstepFSM(t), no write was made
  to fail, which makes the search undecided
"races": a getter of a raft.FSM races; implies --race
"traps": a method panics or traps, even on purpose
"never-succeeded": an update never succeeded, which
  makes the search undecided
Always on for a raft.FSM, and of use for any Go package
that is to run behind your own Raft:
"nondeterminism": a call depends on map order, random
  numbers or the clock
"snapshots": its own Snapshot and Restore lose something,
  also in a replay; any search of a package checks that
Not with lockstepFSM(t):
"state": an upgrade to the same module changes the
  answer of a query, or a field of a Go package
"fuel": a method uses over half its fuel limit
"memory": repeated calls keep growing the memory
"calls": calls between programs never finish
The word "all" stands for traps, fuel, memory and calls`

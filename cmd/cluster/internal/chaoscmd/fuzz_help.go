package chaoscmd

const fuzzHelp = "" +
	`Searches for a sequence of log entries, calls or faults that breaks your state machine, shrinks it,
and saves it as a text file. It runs the machine without Raft, and learns valid calls from the
package's unit tests, which it runs in a sandbox.

If you have a raft.FSM, give --module the directory of its package (see docs/raft-fsm.md). The
search checks that Apply is deterministic and that snapshots lose nothing. It is undecided unless at
least half of the kinds of command succeed. To teach it more, add a COMMAND such as go test ./...,
which runs first, outside the sandbox. The entries that it applies are saved in --corpus for this
and later searches, and may hold secrets.

The machine runs as WebAssembly. Afterwards, unless --no-unit-tests is set, it runs natively in the
sandbox, with the search's entries in batches, new terms and large states. That adds about a fifth
to --duration or --steps. A machine on disk or with cgo needs this function in a test file:
  func lockstepFSM(t testing.TB) raft.FSM
It then runs only natively, is killed while it changes its files, and meets failing writes. A
machine that runs natively prints to machine.log in --out.

A raft.FSM is upgraded only on request. With --upgrade-from, both versions run natively. The new one
must restore the old one's snapshots, replay its logs and start on its disk (see
docs/reference/fsm-upgrades.md). That takes half of --duration or --steps with lockstepFSM(t), and
otherwise adds a half.

In any other Go package, the search calls the exported methods of the result of New. Either kind of
package can state rules, as methods without arguments that return error or bool:
  Invariant…   must hold after every step
  AtRest…      must hold when no call is outstanding and timers have run
An upgrade that panics, traps or runs out of fuel is a violation too.

Exit codes: 0 no violation was found, 1 a violation, 2 undecided (for example, there was nothing to
check, no update succeeded, or the search was interrupted), 3 usage error or the search could not
run.`

const fuzzExample = `  cluster fuzz --module ./store
  cluster fuzz --module ./store --replay fuzz/
  cluster fuzz --module ./store --corpus corpus -- go test ./...
  cluster fuzz --module ./store --upgrade-from git:v1.4.0 --fail-on upgrade-differences
  cluster fuzz --module locks=./new --upgrade-from locks=./old`

const fuzzOtherLanguages = "" +
	`The rules are Boolean queries named invariant_* and at_rest_*. The search also varies the order in
which calls between canisters are delivered. The calls come from the simulated users user1, user2,
user3, owner (who installs the modules) and anonymous. If a module has canister_inspect_message, a
canister named outsider calls too, since that hook does not see calls from canisters. In the
arguments of --init, --upgrade-arg, --call and --query, ${NAME} stands for the principal (the ID) of
that user or module.`

const fuzzOtherLanguagesExample = "" +
	`  cluster fuzz --module bank.wasm --module shop.wasm --init 'shop=(principal "${bank}")'`

// fuzzFailOnUsage is the help of --fail-on. Its lines fit beside the column of flags.
const fuzzFailOnUsage = "treat these `warnings` as violations:" + `
"upgrade-differences": with --upgrade-from, the new
  raft.FSM fails or differs on the old one's disk, or an
  old entry has another effect
"rollback": with --upgrade-from, the old raft.FSM cannot
  continue from a snapshot of the new one
"disk-errors": with lockstepFSM(t), the machine goes on
  after a failed write, and its state differs
"races": a getter of a raft.FSM races; implies --race
"traps": a method panics or traps
"never-succeeded": an update never succeeded, which
  makes the search undecided
Always on for a raft.FSM, and of use for any Go package
that is to run behind your own Raft:
"nondeterminism": a call depends on map order, random
  numbers or the clock
"snapshots": its own Snapshot and Restore lose something
Not with lockstepFSM(t):
"state": an upgrade to the same module changes the
  answer of a query, or a field of a Go package
"fuel": a method uses over half its fuel limit
"memory": repeated calls keep growing the memory
"calls": calls between programs never finish
The word "all" stands for traps, fuel, memory and calls`

// Package fsmcheck judges a raft.FSM that runs natively, in the user's test binary. It gives one log to several
// machines, in each of the ways that hashicorp/raft may, and compares their replies, memory, databases and snapshots.
//
//	given logs ─▶ schedule.go ─▶ script ─▶ trials (trial.go, sources.go): two runs each ─▶ compare.go ─▶ findings
//	                                          │                                                             │
//	             the user's test binary ◀── remote.go, in a process (runner.go)         confirm.go, shrink.go
//	                                                                                                        │
//	                                     Result ◀── verdict.go ◀── ledger.go ◀── story.go ◀─────────────────╯
//
// A script is a given log, a mix (mix.go), a generated log (generate.go) or a large state (growth.go). hang.go and
// panic.go say when a call that does not return is a finding, and saved.go what counts after a module's search.
//
// # Two versions
//
// An Upgrade uses the same schedule, runners and shrinker. In place of trials, each script meets one exchange
// (upgrade_exchange.go), whose mismatches follow the rules in upgrade_rule.go.
//
// # The checks that fsmtest shares
//
// The checks, the ways to deliver a log, and the shrinker are those of fsmtest, which gets a generated copy of their
// files; internal/dev/copytofsmtest lists them. Those files need Go 1.22, and may use only what both packages declare:
// the types runner, host and details, and their methods in runner.go and remote.go. What counts as a violation is not
// shared. Here it is the rule that a machine has under WebAssembly.
//
// # Invariants
//
//   - A machine gets only calls that hashicorp/raft makes, apart from properties and getters. The exception is a Snapshot
//     before any entry, for comparison, whose failure does not count.
//   - No machine is compared after a property has run on it, since that may write (property.go).
//   - Two runs of a trial differ in one respect. All else, such as the clock and the folder's name, is the same.
//   - A violation has recurred twice with each machine in a new process, and without a denial of the sandbox.
//   - A log is lost if a call may wait for the server, or if an entry ends the process in the first run. It counts
//     towards no pass.
//   - A finding depends only on its own log, so a replay repeats it.
//
// # Goroutines
//
// Each job has a goroutine with a runner of its own. They share the ledger.
package fsmcheck

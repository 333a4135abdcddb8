// Package fsmcheck searches for the defects of a raft.FSM that runs natively. It gives each log to the checks of
// package check, and compares the replies, memory, databases and snapshots of their runs.
//
//	package schedule ─▶ dispatch.go ─▶ a source's job ─▶ judge.go: each check ─▶ runner.go: a session for each run
//	                         │                                                       │
//	                     tally.go                                                compare.go, with package policy
//	                         │                                                       │
//	       Result ◀──── verdict.go ◀── ledger.go ◀── story.go ◀── confirm.go, shrink.go
//
// Each source of jobs is one type, which source.go lists: given logs (given.go), mixes (mix.go), the logs that
// package walk proposes (generate.go), large states (growth.go), and kills and failing writes (fault.go).
//
// evidence.go and fault_evidence.go establish the facts for which the policy needs further runs. The ledger joins the
// findings of one cause (report.go), and keeps the field differences in a table (field_table.go, field.go).
//
// An Upgrade uses the same schedule, sources, runners, shrinker and policy. In place of checks, each script gets one
// trial (upgrade_trial.go), whose possible mismatches upgrade_rule.go declares. For some scripts, the new version then
// also starts on the old version's folder (upgrade_disk.go).
//
// # Terms
//
//   - A job is one unit of work, usually one log to judge. A worker is a goroutine that runs one job after another.
//   - A script is a log with the positions at which checks act, above all the cut, where the snapshot is taken.
//   - A check makes two runs of a script, the base run and the other run, which differ in one respect.
//   - The plain run applies a script without any interruption.
//   - An image is a copy of a state or a reply, without addresses or layout.
//   - Noise is the set of places that differ for a harmless reason, such as a port, and are not compared.
//   - An area is a path in the state without its keys, such as "users[*].name".
//   - A finding is a failed call, or the differences in one area. In an upgrade, it is called a mismatch.
//   - A field difference is a finding that only memory shows, with no known consequence.
//   - A suspect is a difference in memory that precedes a finding in the same runs, and may have caused it.
//   - A log is abandoned when it cannot be judged any further, and lost if it is then not repeated.
//   - A caveat is a clause of the verdict that says what was skipped or guessed.
//
// # Invariants
//
//   - No machine is compared after a property has run on it, since that may write (property.go).
//   - A violation other than a race has recurred twice in new processes, and no denial of the sandbox seems to have
//     caused it.
//   - A log is abandoned if a call may wait for the server, or if an entry ends the process in the first run. It counts
//     towards no pass (abandon.go).
//   - The table of fields omits a difference only if its directives would accept that, so pasting them once suffices.
//   - A finding depends only on its own log, so a replay repeats it.
//
// # Goroutines
//
// Each worker has a judge and a runner of its own. The workers share the search, whose lock is taken before
// the locks of the ledger, the frontier and the mixer. The lock of the functions in Options is the innermost. One
// more goroutine waits for Options.Recording.
package fsmcheck

// Package fsmcheck searches for the defects of a raft.FSM that runs natively. It gives each log to the checks of
// package check, and compares the replies, memory, databases and snapshots of their runs.
//
//	package schedule ─▶ dispatch.go ─▶ a source's job ─▶ judge.go: each check ─▶ runner.go: a session for each run
//	                         │                                                       │
//	                     tally.go                                                compare.go, with package policy
//	                         │                                                       │
//	       Result ◀──── verdict.go ◀── ledger.go ◀── story.go ◀── confirm.go, shrink.go
//
// Each source of jobs is one type, with a row in source.go: given logs (given.go), mixes (mix.go), the logs that
// package walk proposes (generate.go), large states (growth.go), and kills and failing writes (fault.go).
//
// evidence.go and fault_evidence.go establish the facts for which the policy needs further runs. The ledger joins the
// findings of one cause (report.go), and keeps those that only memory has shown in a table (table.go, field.go).
//
// An Upgrade uses the same schedule, sources, runners, shrinker and policy. In place of checks, each script meets one
// exchange (upgrade_exchange.go), whose mismatches upgrade_rule.go declares. Some scripts then meet starts on the old
// version's folder (upgrade_disk.go).
//
// # Invariants
//
//   - No machine is compared after a property has run on it, since that may write (property.go).
//   - A violation has recurred twice in new processes, and no denial of the sandbox seems to have caused it.
//   - A log is abandoned if a call may wait for the server, or if an entry ends the process in the first run. It counts
//     towards no pass (abandon.go).
//   - The table omits a difference only if its lines would accept that, so one paste suffices.
//   - A finding depends only on its own log, so a replay repeats it.
//
// # Goroutines
//
// Each job has a goroutine with a judge and a runner of its own. They share the search, whose lock is taken before
// those of the ledger, the frontier and the mixer. The lock of the functions in Options is the innermost. One more
// goroutine waits for Options.Recording.
package fsmcheck

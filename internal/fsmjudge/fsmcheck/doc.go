// Package fsmcheck searches for the defects of a raft.FSM that runs natively. It gives each log to the checks of
// package check, and compares the replies, memory, databases and snapshots of their runs.
//
//	given logs ─▶ schedule.go ─▶ script ─▶ judge.go: each check ─▶ runner.go: a session for each run
//	                                                                   │
//	Result ◀── ledger.go ◀── story.go ◀── confirm.go, shrink.go ◀── compare.go, which asks package policy
//
// A script is a given log, a mix (mix.go), a generated log (explore.go) or a large state (growth.go). evidence.go
// establishes the facts for which the policy needs further runs. The ledger joins the findings of one cause (report.go),
// and keeps those that only memory has shown in a table (table.go, field.go).
//
//	explore.go ─▶ walk.go ─▶ frontier.go ─▶ proposal.go ─▶ a generated log, and its checks by sample.go
//	     ▲                       │
//	     └────── waypoint.go ◀───┘
//
// Judged logs go on to package faultpool. fault.go tries its kills and failing writes, and fault_evidence.go decides
// whether a finding is due to one.
//
// An Upgrade uses the same schedule, runners, shrinker and policy. In place of checks, each script meets one exchange
// (upgrade_exchange.go), whose mismatches upgrade_rule.go declares. Some then meet starts on the old version's folder
// (upgrade_disk.go).
//
// # Invariants
//
//   - No machine is compared after a property has run on it, since that may write (property.go).
//   - A violation has recurred twice in new processes, and no denial of the sandbox seems to have caused it.
//   - A log is abandoned if a call may wait for the server, or if an entry ends the process in the first run. It counts
//     towards no pass (abandon.go).
//   - A walk only proposes logs. No finding, step or coverage comes from one.
//   - The table omits a difference only if its lines would accept that, so one paste suffices.
//   - A finding depends only on its own log, so a replay repeats it.
//
// # Goroutines
//
// Each job has a goroutine with a judge and a runner of its own. They share the ledger and its frontier, whose
// lock is the innermost. One more goroutine waits for Options.Recording.
package fsmcheck

// Package schedule shares the budget of a raft.FSM's search between the sources of its logs.
//
//	Limits ─▶ Schedule ◀── Begin, End, AddSteps: what the jobs have used
//	             │
//	State ──▶ Next: the source of the next job      Progress ──▶ IsPastDeadline: whether a job must end
//
// A job is one unit of work, usually one log with its checks. A step is one judged entry, or one injected fault. A walk
// applies generated entries without any check, to find the logs that are worth judging.
//
// A search begins with the given logs, so that a report shows the user's own entries if those reveal the defect. Then
// the sources take turns. The given logs may use the whole budget, and walks get half of it in any case. A native run,
// which follows the search of a module, has no walks. Its given logs and mixes alternate: only mixes have new terms.
//
// # Invariants
//
//   - The package is pure: the time is a parameter, and nothing is random.
//   - With a limit of steps and none of time, no answer depends on the time. So such a search repeats.
//   - No deadline passes before a log has ended.
//
// A Schedule has no lock. The search guards it.
package schedule

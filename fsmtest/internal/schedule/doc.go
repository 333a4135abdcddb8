// Package schedule shares the budget of a raft.FSM's search between the sources of its logs.
//
//	Limits ─▶ Schedule ◀── Begin, End, AddSteps: what the jobs have used
//	             │
//	State ──▶ Next: whose turn it is        Progress ──▶ IsLate: whether a job must end
//
// A search begins with given logs, so that a defect that they show is likely told with them. Then the sources take
// turns. The given logs may use the whole budget, and walks get half of it in any case. After a module's search there
// are no walks, and given logs and mixes alternate: only mixes have new terms.
//
// # Invariants
//
//   - The package is pure: the time is a parameter, and nothing is random.
//   - With a limit of steps and none of time, no answer depends on the time. So such a search repeats.
//   - No deadline passes before a log has ended.
//
// A Schedule has no lock. The search guards it.
package schedule

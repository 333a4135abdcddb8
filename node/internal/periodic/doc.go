// Package periodic makes the leader call the methods under //lockstep:every.
//
//	a module's section ──▶ a deadline for each method ──▶ an update without a session ──▶ the log
//
// Deadlines are not replicated, so a new leader calls every method at once. They belong to a canister and a method's
// name, and so outlast upgrades and stops. A method has at most one call under way, and missed calls are not made up.
//
// One goroutine owns the schedule, and each call waits for its result on a goroutine of its own.
package periodic

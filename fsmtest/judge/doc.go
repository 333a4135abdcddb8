// Package judge groups the packages that judge a raft.FSM natively, where it may use disks and cgo.
//
//	in Lockstep                     compiled into the user's test binary
//
//	fsmbuild ─────────────────────▶ machine, with image   serves the machine, and copies its state
//	       ╰──────────────────────▶ machine/probe         its kinds of command and package variables
//	gobuild/stdlib ───────────────▶ machine/sources       controls its clock, random numbers and map order
//	session, process ◀────────────▶ machine/protocol      the requests and responses
//	   ▲
//	fsmcheck, raftdrill ─▶ check, policy, faultpool
//	   ╰─▶ schedule, walk
//
// Packages fsmlog and fsmprogram have the types that the build, the generator, the file format and the search share.
//
// A machine is an instance of the user's raft.FSM, and only the user's function lockstepFSM creates it. A machine that
// was taken from a test might be a fake, be half built, or belong to a raft that applies entries too, and would pass
// without being judged. The search stays in Lockstep's process, so a call that hangs or crashes cannot end it.
//
// # A search
//
//  1. Package fsmbuild compiles the test binary, with coverage probes below Apply.
//  2. The unit tests run, and the entries that reach Apply become logs. For a machine that was first searched as a
//     module, the logs come from that search.
//  3. fsmcheck.Search has five sources of work: those logs, mixes of them, generated logs, large states and faults.
//     Package schedule shares the budget between them.
//  4. Each check turns a log into two runs that differ in one respect, such as the clock, a snapshot or a restart.
//  5. Package session sends each run's operations to the machine through a pipe. Replies and states return as images,
//     copies without addresses or layout.
//  6. If the runs differ, the first matching rule of policy/table.go sets the severity. A violation is confirmed in
//     new processes, and shrunk.
//  7. fsmcheck/verdict.go gives the verdict. A search that has judged too little is undecided.
//
// An entry costs dozens of runs in the checks, and a deep defect needs thousands of entries. So the search also makes
// walks. A walk applies generated entries once, without any check, and proposes the logs that reach new code to the
// checks. It decides nothing itself.
//
// To test a crash, the sandbox holds a system call that changes a file, and the process is killed there
// (fsmcheck/fault.go). That covers cgo, and needs no ptrace. A finding counts only if it does not also appear after a
// clean stop before or after the interrupted call.
//
// --race builds a second binary with the race detector. Its concurrent calls share no lock or pipe, which would hide
// races. --upgrade-from builds a binary of the old version, and passes logs, snapshots and folders between the
// versions. Package raftdrill streams real nodes' snapshots and logs through the test binary, with the same policy.
//
// This judge and the search of a module both name their findings with package accept. So one directive serves both, and
// a defect that both find is reported once.
//
// # Invariants
//
//   - The user's code runs only in the sandbox.
//   - Nothing is written to the user's module or toolchain: fsmbuild uses an overlay, and stdlib edits a mirror.
package judge

import "embed"

// Copied has the source of the packages that are compiled into the user's test binary, with their tests. They serve the
// machine, and read its state.
//
//go:embed machine image/*.go
var Copied embed.FS

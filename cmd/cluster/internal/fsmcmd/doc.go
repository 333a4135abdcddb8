// Package fsmcmd connects the commands to the native judge of a raft.FSM (see fsmtest/judge). It builds the machine,
// gathers logs of entries, runs the judge, and converts the judge's results.
//
// If a package's tests declare lockstepFSM with one parameter, cluster fuzz runs that machine only natively, and builds
// no WebAssembly (search.go):
//
//	Select ──▶ fsmbuild.Build ──▶ logs: --corpus or --replay, -- COMMAND, unit tests
//	                                └─▶ fsmcheck.Search or Replay ──▶ Outcome ──▶ runner.Result
//
// The result has the type of any other search, so package fuzzcmd prints and saves it with the same code.
//
// Any other raft.FSM is searched as a module first. The native run follows: it builds the machine natively, and judges
// the logs of that search (native_run.go):
//
//	fuzz.Search ──▶ logs ──▶ NativeRun.Add ──▶ Outcome ──▶ the module's runner.Result (merge.go)
//
// With --upgrade-from, both ways also build the old version, and judge the upgrade before their other native checks:
//
//	fsmbuild.BuildOld ──▶ its tests' logs ──▶ fsmcheck.Upgrade ──▶ a second Outcome ──▶ addUpgrades
//
// Drill does the same build for cluster drill raft, and judges the data of real nodes.
//
// # Terms
//
//   - A saved violation is a log file that an earlier search has written for a failure. It names the problem.
//   - An entry is given if a test or the user has supplied it, and otherwise generated.
//   - A field difference is a violation that only a field in memory has shown. Any other violation has a consequence,
//     and only such a violation ends a search.
//   - A caveat is a clause of a verdict that says what was skipped or guessed.
//   - An obstacle is the reason, in a few words, why the judge could not begin or finish.
//
// # Invariants
//
//   - A native run only adds to a search. If it cannot run, the verdict says so, but does not change.
//   - An upgrade has a verdict of its own, whatever the other checks find.
//   - A flag works or is refused, before anything is built.
//   - A search without a judged log, or an interrupted one, never holds.
//   - All text of the user's in a result has its control codes escaped.
//
// # Goroutines
//
// A timed search may start a goroutine that records the unit tests, and waits for its end (refresh.go). The functions
// of a Listener are called one at a time.
package fsmcmd

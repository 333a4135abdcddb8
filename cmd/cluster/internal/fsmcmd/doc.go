// Package fsmcmd runs `cluster fuzz` for a package whose tests declare lockstepFSM with one parameter. That machine
// runs natively, and no WebAssembly is built.
//
//	Select ──▶ fsmbuild.Build ──▶ logs: --corpus or --replay, -- COMMAND, unit tests
//	                                └─▶ fsmcheck.Search or Replay ──▶ Outcome ──▶ runner.Result
//
// The result has the type of any other search, so package fuzzcmd prints and saves it with the same code.
//
// Any other raft.FSM is searched as a module first. NativeRun then builds it natively, and judges that search's logs:
//
//	fuzz.Search ──▶ logs ──▶ NativeRun.Add ──▶ Outcome ──▶ the module's runner.Result (merge.go)
//
// With --upgrade-from, both ways also build the old version, and judge the upgrade before their other native checks:
//
//	fsmbuild.BuildOld ──▶ its tests' logs ──▶ fsmcheck.Upgrade ──▶ a second Outcome ──▶ addUpgrades
//
// # Invariants
//
//   - A native run only adds to a search. If it cannot run, the verdict says so, and stays.
//   - An upgrade has a verdict of its own, whatever the other checks find.
//   - A flag works or is refused, before anything is built.
//   - A search without a judged log, or an interrupted one, never holds.
//   - All text of the user's in a result has its control codes escaped.
//
// # Goroutines
//
// A timed search may have one that records the unit tests, and waits for its end (refresh.go). The functions of a
// Listener are called one at a time.
package fsmcmd

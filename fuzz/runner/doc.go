// Package runner runs a sequence on the production state machine, through fsm.Explorer, and judges the application
// after each step. It generates no steps.
//
//	Config ─▶ Target ─▶ Runner.Apply, for each step (runner.go)
//	            │         │ runs it (simple.go, compound.go) within a budget (budget.go)
//	            │         │ counts its result (stats.go, errors.go, refusal.go)
//	            │         │ describes it, in a replay (narrate.go)
//	            │         ▼ checks properties and warnings (judge.go, answers.go, fields.go, memory.go, slow.go)
//	            │       nil, ErrSkipped, ErrCutShort, or a Counterexample
//	            ▼
//	          Target.Replay (replay.go), Target.Summarize (verdict.go) ─▶ Result
//
// summary.go keeps the reason for a verdict as clauses, which are joined only for output.
// caveats.go has the caveats and the notes of a result.
// decoded.go tests whether a program has decoded the bytes of its successful calls, or skipped them.
// raftfsm.go, entries.go, kinds.go and getters.go have the defaults, the counts and the verdict of a raft.FSM.
// defects.go decides which warnings about an ordinary Go package are violations.
// clientjson.go translates calls into JSON, and reports a result that JSON cannot encode.
// unmarshalers.go finds the values that an unmarshaler refuses.
// burst.go runs many updates of a Go program in one transaction, and judges nothing.
// reference.go ties the IDs in a call to the replies that issued them.
// story.go describes the failure of a Go program for package story.
// setup.go creates every engine and machine, and compiles the modules. environment.go has the answers to outcalls, and
// the canisters that the application creates. functions.go and lines.go turn coverage into functions and source lines.
//
// A Runner's user steers it with callbacks: Wanted and Warn receive failures, Ended and SkipsChecks limit the work, and
// LiveStates names the saved states that are still needed.
//
// # Terms
//
//   - Work is a deterministic estimate of CPU time, in units of fuel.
//   - A cost center is the index under which work and results are counted for one method, property or other activity.
//   - A release is one version of a canister's module.
//   - A rest is the step that completes all calls, runs the timers, and checks the at_rest_* properties.
//   - A kind of command is one case of the commands that a method decodes from bytes, such as "set" or "delete". Its
//     form is the encoding that the build has inferred for it.
//   - An argument is given if it comes from the user's tests, flags or files, and otherwise generated.
//   - A refusal is a reply that seems to deny a call, such as false or an error message.
//   - A field difference is a finding that is only a differing field of a raft.FSM.
//   - A native run is the native judge's pass after the search of a module.
//
// # Invariants
//
//   - A step does only what the Internet Computer's specification allows. Requests from one canister to another run in
//     order. Responses have no order. Any request may be rejected, and a bounded-wait call may time out at any time.
//   - An execution that is cut short has no outcome. It is undone, and never judged.
//   - Budgets count work, and never read a clock.
//
// # Goroutines
//
// The package starts none. A Runner belongs to one goroutine. Several runners may share a Target and an engine.
//
// # Sources
//
// The Internet Computer Interface Specification, abstract behavior: message execution, spontaneous request rejection,
// call expiry.
package runner

// Adding a check of `fuzz`:
//
// Such a check reports a *problem*: a warning that `--fail-on NAME` makes a violation. The short paths here are below
// `fuzz/`.
//
//  1. In `sequence/problem.go`, add a `Problem` and its row in `problemTable`. Leave `inAll` unset. Saved sequences
//     hold its name, so that can never change.
//  2. Write the check in a new file of `fuzz/runner`, like `runner/memory.go`. Keep facts about earlier
//     steps in `Position`, since the search jumps between saved states. A reply is Candid, which `candid.Args` reads,
//     and Go's method `Len` is named `len`.
//  3. Call it with or without the flag: from `Runner.observe` for updates, and from `Runner.query` for queries.
//     Repeated calls and upgrades are in `runner/compound.go`.
//  4. Pass a `Counterexample` to `r.report`. Findings with an equal `Key` are one bug, so keep sizes and arguments out
//     of it.
//  5. If the check may have judged nothing although updates succeeded, add a case to `Target.undecided`.
//  6. Describe it in the help of `--fail-on`, and in `docs/reference/fuzzing.md`.
//  7. Add three programs to `checkTable` in `checks_test.go`: a violation, a pass and an undecided one. Queries are
//     called seldom, so a check of one needs a few thousand `steps`. Run
//     `LOCKSTEP_LONG=1 go test -run TestEach/NAME ./fuzz ./fuzz/sequence`.
//
// The programs are WebAssembly text, built from the parts in that file and `harness_test.go`. This query replies with
// the integer 1:
//
//	(data (i32.const 200) "DIDL\00\01\7c\01")
//	(func (export "canister_query len") (call $append (i32.const 200) (i32.const 8)) (call $ok))
//
// Shrinking, confirming, saving and `--replay` need no code. Bursts and the native search do not run the check. For a
// check that compares two instances of a Go package, follow `fuzz/twin/doc.go` in place of steps 2 to 5.

// Package fuzzer searches for a sequence of messages and faults that breaks an application's properties. It runs
// the production state machine in one process, through fsm.Explorer.
//
//	Config ─▶ Target ─▶ worker, one for each job (worker.go)                 first failure
//	                      │ picks a strategy (strategy.go, solve.go)               │
//	                      │ generates steps (generate.go, value.go)                ▼
//	                      ▼                                                shrink (shrink.go)
//	                    runner: applies a Step (runner.go, compound.go)            ▼
//	                      │ judges properties (judge.go)                   confirm without probes,
//	                      │ bounds slow code (budget.go)                   and narrate (narrate.go)
//	                      ▼                                                        ▼
//	                    new coverage? save the state (coverage.go)         Result; text (text.go)
//
// answers.go compares the answers of queries across an upgrade. refusal.go recognizes errors in replies, and errors.go
// counts them for each method.
// The strategy walk (walk.go) builds sequences of successful calls for business logic. environment.go has the callers
// that attach cycles, the answers to outcalls, and the canisters that the application creates.
//
// For a built Go package, lines.go turns the coverage into source lines, and times.go generates times and durations.
//
// # Invariants
//
//   - A step does only what the Internet Computer's specification allows. Requests from one canister to another run in
//     order. Responses have no order. Any request may be rejected, and a bounded-wait call may time out at any time.
//   - A generated or shrunk argument is valid Candid of the types that the interface declares (typesize.go).
//   - An execution that the search cuts short has no outcome. It is undone, and never judged.
//   - Only walks leave out checks of the invariants: after steps that they replay or measure (see checks).
//   - A worker's steps depend only on the Config and its number. Budgets count "work", a deterministic estimate of CPU
//     time in units of fuel (budget.go), and never read a clock. Workers share nothing while they search.
//   - A violation counts as confirmed only if it occurs again on a new state machine without coverage instrumentation,
//     starting from the initial state.
//
// # Goroutines
//
// Search starts one for each job, and waits for them. An execution cannot be interrupted, so a caller that must
// return at once runs Search on a goroutine of its own.
//
// # Sources
//
// The Internet Computer Interface Specification, abstract behavior: message execution, spontaneous request rejection,
// call expiry. Groce et al., "Swarm Testing" (2012). Aschermann et al., "REDQUEEN" (2019). Zeller and Hildebrandt,
// "Simplifying and Isolating Failure-Inducing Input" (2002). From ItyFuzz: saved states as a corpus of their own, and
// the magnitude of values as progress. From Echidna and Medusa: reusing earlier calls.
package fuzzer

// Package fuzz is a coverage-guided fuzzer. It searches for a sequence of messages and faults that breaks an
// application's properties. The packages below it work without the search, and imports point one way:
//
//	fuzz ───▶ shrink ─▶ runner ───▶ sequence
//	   └────▶ typed ──▶ generate ─────┴─▶ value
//
// Of the other subfolders, application loads the programs under test, and diagnose explains the failure of a cluster.
// Packages native and proposal learn from a Go package's unit tests.
//
// The main loop:
//
//	Search ─▶ worker.run, one for each job (worker.go)
//	            │ picks a strategy, which generates one sequence (strategy.go)
//	            ▼
//	          worker.step ─▶ Runner.Apply ─▶ violation? shrink and confirm it (finish.go)
//	            ▼
//	          new coverage? add the sequence to the corpus (coverage.go, corpus.go)
//
// Before that loop, the files of the corpus folder are judged as in a replay (corpus_judge.go).
//
// All sequences start after the workload (seed.go). For a Go package, the strategy typedCalls (typed.go) takes its
// calls from package typed, and resumes at rare paths through the user's own code (user_coverage.go, resume_point.go).
//
// The strategy walker builds sequences of successful calls for business logic. At each stage of its loop it runs the
// heuristics of that stage (heuristic.go). The stages stand below the functions of walk.go and attempt.go:
//
//	walker.walk ─▶ advance ─▶ attempt ─▶ tryUntilSuccess ─▶ try ─▶ accept ─▶ succeeded
//	  Start        Move       Blocked    Refused            Tried  Accepted  Recorded
//	  Shorten, Resume                                              FollowUp
//
// After each sequence, a Go program gets bursts: many random updates in one transaction (burst.go, burst_share.go).
//
// Some calls of a Go package are sent in JSON (clientjson.go), and a counterexample in JSON is preferred
// (clientjson_prefer.go). A violation with a value that an unmarshaler refuses starts a second search (refused.go).
//
// The workers pause for the turns of the native phase, which learns from a Go package's unit tests (native.go). It has
// workers of its own, which run only what package proposal gives them (native_worker.go).
//
// A raft.FSM has recorded logs instead (recorded.go), which the strategy mixer combines (mix.go). The logs of its
// search are exported for package fsmcheck (export.go).
//
// A raft.FSM that runs natively has no module, and so no part in this search. See fsmtest/judge.
// Both searches count a reply as a failure by the guesses of package callresult.
//
// An execution first gets a reduced fuel limit, and only occasionally the real one. Slow methods are also called less
// often, so that an endless loop cannot take a whole search.
//
// A strategy is added or removed by one line in newStrategies, and a heuristic by one in newHeuristics.
// BenchmarkWithout measures each.
//
// # Terms
//
//   - Work is a deterministic estimate of CPU time, in units of fuel, in which all budgets are counted.
//   - A cost center is the number under which the runner counts the work and the results of one method.
//   - A rest is a step that drains all pending calls and timers, and then checks the at_rest_* properties.
//   - A fact is one value in an earlier argument or reply, which a later argument may reuse.
//   - A walk is a sequence that is built from successful calls, by undoing and mutating each refused call.
//   - A move is one successful call of a walk, or a wait, an upgrade or a kept refusal; a history is a list of moves.
//   - A milestone is something that has happened in a walk, with a saved state from which later walks resume.
//   - A decision point is the caller or one argument value of a method, with what walks have learned about it.
//   - A link is a learned dependency of a decision point on a value of an earlier move.
//   - A setup move is a call or a wait that establishes the precondition of a refused call.
//   - A turn is a period in which the native phase runs, while the ordinary workers pause.
//
// # Invariants
//
//   - A worker's steps depend only on the Target, the Options, the recorded logs and its number. Workers share nothing
//     while they search. That does not hold for a nativeWorker, so no other worker learns from one.
//   - Only walks leave out checks of the invariants: after steps that they replay or measure (see checkMode).
//   - A burst reports no failure and adds nothing to the corpus. Only its replay with worker.step does.
//
// # Goroutines
//
// Search starts one for each job, and waits for them. An execution cannot be interrupted, so a caller that must
// return at once runs Search on a goroutine of its own.
//
// # Sources
//
// Groce et al., "Swarm Testing" (2012). Aschermann et al., "REDQUEEN" (2019). From ItyFuzz: saved states as a corpus of
// their own, and the magnitude of values as progress. From Echidna and Medusa: reusing earlier calls.
package fuzz

// Package fuzz searches for a sequence of messages and faults that breaks an application's properties. The packages
// below it work without the search, and imports point one way:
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
// All sequences start after the workload (seed.go). For a Go package, the strategy typedCalls (typed.go) takes its calls
// from package typed, and resumes at rare paths through the user's own code (own.go, lead.go).
//
// The strategy walk builds sequences of successful calls for business logic. At each stage of its loop it consults
// the heuristics of that stage (heuristic.go):
//
//	walker.walk ─▶ advance ─▶ attempt ─▶ vary ─▶ try ─▶ accept ─▶ succeeded        (walk.go, attempt.go)
//	  Start        Move       Blocked    Refused Tried  Accepted  Recorded
//	  Shorten, Resume, Pursue                           FollowUp
//
// After each sequence, a Go program gets bursts: many random updates in one transaction (burst.go, burst_share.go).
//
// Some calls of a Go package are sent in JSON (clientjson.go), and a counterexample in JSON is preferred
// (clientjson_prefer.go). A violation with a value that an unmarshaler refuses starts a second search (refused.go).
//
// The workers pause for the turns of the native phase, which learns from a Go package's unit tests (native.go). Its
// judges are further workers, which run only what package proposal gives them (native_judge.go).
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
// # Invariants
//
//   - A worker's steps depend only on the Target, the Options, the recorded logs and its number. Workers share nothing
//     while they search. That does not hold for judges, so no other worker learns from them.
//   - Only walks leave out checks of the invariants: after steps that they replay or measure (see checks).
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

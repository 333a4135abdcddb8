// Package twin finds what would make a Go package diverge behind a Raft of the user's own: calls that depend on map
// order, random numbers or the clock, and a snapshot that loses something. It judges the sequences of a search, and
// generates only the calls that follow a snapshot.
//
//	sequence ─▶ original (run.go): the calls as a log, with replies, states and the sources that were read
//	              ├─▶ twins: the same bytes, with one source varied (variation.go, nondeterminism.go)
//	              └─▶ Snapshot ─▶ Restore into a new and a lagging instance ─▶ the same calls on both (snapshots.go)
//	                     ▼
//	            difference ─▶ shrink ─▶ confirm without probes ─▶ blame a line (failure.go, blame.go) ─▶ verdict
//
// The sources are varied by the hooks of package guest/twin. They are part of the search's own module, so
// twins need no second build or compilation. A twin that differs in package initialization is installed anew. All
// others are saved states of the original's machine (machine.go).
//
// A raft.FSM also gets calls between Snapshot and Persist (persist.go), and its fields are judged (fields.go). A latent
// difference ends no check (latent.go), and is reported as a field difference (fielddiff.go). Probes find out whether
// snapshots carry a difference in a field or a package variable (probe.go).
//
// The same hooks let a replay look for a saved failure in further map orders (orders.go).
//
// # Terms
//
//   - A source is an input that differs between real replicas, such as map order or the clock (hooks.Source).
//   - The original is the instance that runs a sequence first. A twin repeats its calls with one source varied.
//   - A trial is one choice of where and how to call Snapshot and Restore. Its sides are the original, which takes the
//     snapshot, and the instances that restore it. A lagging side has applied some of the calls before its Restore.
//   - An overlap is the calls that a raft.FSM applies between Snapshot and Persist.
//   - A latent difference is a difference in memory that no reply or snapshot has shown yet. Its shape says how the
//     values differ, for example "lost" or "order" (accept.Shapes).
//   - A field difference is a finding that is only a differing field.
//   - Snapshots carry a difference between two states if it remains after each is saved and restored. A probe is that
//     experiment.
//
// # Invariants
//
//   - A twin receives the bytes that the original has received, as a replica would.
//   - A saved failure is only its calls. A replay tries every variation and every place for a snapshot, so it does not
//     depend on the random numbers of one build.
//   - What was not compared is counted, and the verdict says so (verdict.go).
//   - Snapshots pass only with evidence that they keep something, and that a loss could show (retention.go).
//   - A Checker has machines of its own, so it changes the course of no search.
//
// # Adding a check
//
// runner/doc.go has the steps that all checks share. A check of twins is on by default for a raft.FSM, and its saved
// files have version 3.
//
//  1. Write a method of Checker, like Nondeterminism, and start it in the fuzzer's newTwins.
//  2. Give it a case in reproduce for shrinking, in firstViolation for replays, and in Totals.Amend for the verdict.
//     Its words are in describe.go, and its Go test in scenario.go.
//  3. Add it beside ProblemSnapshots to the lists in replayAll, in the fuzzer's corpus_judge.go and native_worker.go,
//     and in the command's chaos_twins.go. No test notices a gap there.
//
// # Goroutines
//
// The package starts none. A Checker belongs to one goroutine. A Program is immutable.
package twin

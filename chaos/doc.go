// Package chaos runs clusters and judges them. It starts replicas as processes, runs clients against them, and watches their
// state roots. The verdict says whether the replicas agreed.
//
//	                 Run (run.go)
//	   ┌────────────────┼─────────────────────┐
//	Cluster          Driver                Observer ── Agreement ── Judge ── Verdict
//	   │ process        │ client … client     │ watcher … watcher
//	   │ … process      │ (workload)          │ (Report, Roots, Counters)
//	   ▼                ▼                     ▼
//	replicas' processes ◄── client ports (HTTP): remote ──►
//
// The three parts know nothing of each other. A Cluster only starts and ends processes. A Driver only sends the messages of
// package workload and counts their outcomes. An Observer only asks. Every request to a replica goes over its client port, like a
// user's.
//
// A run is also a chaos run without faults. Replicas report their events through a pipe, and all checkers of package check judge them
// (record.go). The Observer adds what only the client ports show: skipped rounds, and replicas that are unreachable or have stopped.
// Both compare roots in a ledger (chaos/internal/ledger), and check.Grounds draws the conclusion (conclude.go, verdict.go).
//
// # Invariants
//
//   - Silence is never agreement. A round counts as compared by k replicas only after k of them have reported the same
//     root for it (agreement.go). A run in which something could not be seen is undecided, not agreed (verdict.go).
//   - A call ends with an outcome, with a certain refusal, or as unknown. An unknown call stays unknown (driver.go).
//   - A replica's process can't outlive the run, whatever kills the run (chaos/internal/child). A temporary folder goes away with
//     the run, or with the next one if the run was killed (chaos/tempdir). A folder that isn't a cluster's is never written to.
//   - A replica that was killed is started again. A replica that diverged or failed is not: its folder is evidence.
//
// # Goroutines
//
//   - Those of chaos/internal/localcluster, which supervise the processes: until Cluster.Stop or Cluster.Close.
//   - Driver.client, one a client: until Driver.Stop.
//   - watcher.watch, one a replica: until Observer.Stop.
//   - run.watchStart, and a goroutine that waits for RunConfig.Stop: until the clients can start.
//   - Run waits for all of them before it returns.
//
// # Sources
//
// The three outcomes of a call and the exit codes follow Jepsen and Maelstrom. Comparing at a named round instead of "now" avoids
// the false alarms of the application-hash tests of Tendermint. PR_SET_PDEATHSIG: prctl(2); it is bound to the thread that forks,
// not to the process.
package chaos

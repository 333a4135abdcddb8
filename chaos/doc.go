// Package chaos runs a cluster of replica processes under client load, compares their state roots, and returns a
// verdict on whether they agreed. It is behind `cluster run`; packages chaos/sim and chaos/real inject faults.
//
//	                 Run (run.go)
//	   ┌────────────────┼─────────────────────┐
//	Cluster          Driver                Observer ── Agreement ── Judge ── Verdict
//	   │ process        │ client … client     │ watcher … watcher
//	   │ … process      │ (workload)          │ (Report, Roots, Counters)
//	   ▼                ▼                     ▼
//	replicas' processes ◄── client ports (HTTP): remote ──►
//
// The three parts are independent. A Cluster starts and stops processes. A Driver sends the messages of package
// workload and counts their outcomes. An Observer polls the replicas. All requests go through the client ports, like a
// user's.
//
// A run is checked like a chaos run without faults. Replicas report their events through a pipe, and the checkers of
// package check verify them, without a replay or bounds on resources (record.go). The Observer adds what only the
// client ports show: skipped rounds, and replicas that are unreachable or have stopped. The checkers and the Observer
// both compare roots with check.RootTable, and check.Grounds decides the verdict (conclude.go, verdict.go).
//
// The subfolders have the stages of a run with faults: plan and workload describe it, sim and real run it, history
// records it, check judges it, and report shows it. Package drill rehearses disasters, and exact makes a process
// repeatable.
//
// # Invariants
//
//   - A round counts as compared by k replicas only after k of them have reported the same root for it (agreement.go).
//     A run with missing observations is undecided, not agreed (verdict.go).
//   - A call ends in one of three ways: with a result, refused (it certainly had no effect), or unknown (it may have
//     had one). An unknown call is never counted as either of the others (driver.go).
//   - A replica's process cannot outlive the run, even if the run is killed (chaos/internal/child). A temporary
//     directory is removed by its run or, after a kill, by the next one (fsutil.TempDir). A directory that does not
//     belong to a cluster is never written to.
//   - A replica that was killed is restarted. A replica that diverged or failed is not, because its directory is
//     evidence.
//
// # Goroutines
//
//   - The goroutines of chaos/localcluster supervise the processes until Cluster.Stop or Cluster.Close.
//   - Driver.client, one per client, runs until Driver.Stop.
//   - watcher.watch, one per replica, runs until Observer.Stop.
//   - The goroutines of package propertymonitor sample the canisters' invariants until the clients have ended.
//   - run.watchStart, and a goroutine that waits for RunConfig.Stop, run until the clients can start.
//   - Run waits for all of them before it returns.
//
// # Sources
//
// The three outcomes of a call and the exit codes follow Jepsen and Maelstrom. Comparing at a given round instead of
// "now" avoids the false alarms of Tendermint's application-hash tests.
package chaos

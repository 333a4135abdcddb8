// Package sim runs a whole cluster in one process, in virtual time. Raft, batching, the state machine, Wasm, tracked
// memory, checkpoint files, sessions and clients are the production code. Each replica is a node.Node in a simulated
// environment (node.Ground, node.StartOn): only the network, the disks and the clock are simulated, below the checks of
// package raftguard. With Seams.Bare, a replica is plain raft instead of a node.Node (bareraft.go). Package ground
// provides the network and the log's disk.
//
//	plan ──► cluster.run (run.go) ── injector: each fault at its time or moment (scheduler.go, faults.go)
//	            │                        │
//	            │ clients (clients.go)   ▼
//	            │      │        ┌── member (member.go): one replica, across restarts ───────┐
//	            │      └──────► │   incarnation (incarnation.go): one run of its node.Node  │
//	            │               │     gate       blocks it while it is paused               │
//	            │               │     transport  delays, drops and duplicates messages      │──► ground.Network
//	            │               │     disk       log and votes, synced and unsynced         │
//	            │               │     files      real checkpoint files, journaled           │
//	            │               │   device (device.go): the storage that survives a crash   │
//	            │               └───────────────────────────────────────────────────────────┘
//	            ▼ instrumented layers (storewrappers.go, observe.go) ──► steps (steps.go) ──► package stepcheck
//	     history.Recorder ──► check.Suite, online; replays of the log at the end (replay.go) ──► Verdict
//	                              │ violation                                                     ▲
//	                              └──► captured states (capture.go) ──► search for the difference (explain.go)
//
// Pool (pool.go) runs each plan in a child process of the same executable (child.go), so a panic ends only that run and
// becomes its result.
//
// Planted bugs and disk faults wrap public interfaces, so production code has no switch that breaks it. A crash
// abandons the old goroutines, since Go cannot kill them.
//
// # Checks
//
// Package check judges the history. The checks here supply the events and replays that need a view inside the
// simulation. Each has its own state, and cluster.addChecks gives it only the parts of the cluster that it uses.
//
//	stepcheck.Suite   compares each step of a replica with the rules on syncs, votes, joining, reads and divergence
//	accountAudit      records the bank workload's totals (accounts.go)
//	propertyWatch     queries the application's properties (properties.go)
//	memoryAudit       compares live memory with the state (memoryaudit.go)
//	replayer          runs the applied log again: from its origin, and from checkpoints (replay.go, samples.go)
//	explainer         captures states at the first violation, and searches them for its cause (explain.go)
//
// A new rule for the replicas' steps is an observer in internal/stepcheck.
//
// # Time
//
// All goroutines of a run are in one testing/synctest bubble: time advances when all of them are blocked. Wasm, hashing
// and file operations take no virtual time; messages, log writes, pauses and client waits do. Time stands still while
// any goroutine runs or waits for a sync.Mutex. Therefore no code here sleeps where a lock may be held, and the file
// layer never sleeps. A slow or hung disk delays checkpoints before and after the call into the store.
//
// A plan's checkpoint-delay lets rounds run between the capture of a state and its writing. Samples of the written
// checkpoints are restored after the run, and run the rounds that followed them (samples.go).
//
// # Known answers
//
// Replicas that share a bug still agree. A plan's answers= therefore adds a client that knows each reply in advance
// (operator.go), a final replay of a log whose outcomes a release has recorded, and generated checkpoints that are
// compared with a model (recorded.go).
//
// # Crash
//
// An incarnation is one run of a replica, from power on to power off. incarnation.powerOff first stops its recording,
// sending and writing, so that its later actions are invisible. It then takes an image of the device. Unsynced data is
// kept, lost or torn, as the fault specifies. The old goroutines continue on a private copy until reap has stopped
// them.
//
//	log     the undoable operations since the last sync; "lost" undoes all, "torn" some and part of one append
//	files   each file's synced size, and each directory's unsynced name changes
//
// # Invariants
//
//   - Replicas share no memory except compiled code. Data that is sent or written is copied (ground.CopyEntry,
//     ground.CopyCommand).
//   - An event is recorded at the moment it becomes true for its replica, and never after the replica's power is off.
//   - A refused call has certainly not taken effect. After any other failure its outcome is unknown.
//   - Each step that relies on a sync is compared with the data that is synced at that moment.
//   - Each vote and each linearizable read is compared with its rule. A run ends by provoking the detection of
//     a divergence (divergence.go) and of a missed write (auditcontrol.go).
//   - Bugs are planted only through Seams (seams.go, package plant). No other code checks whether a bug is planted.
//
// # Determinism
//
// Pool runs each child under package exact, which makes a process deterministic, if the system permits it (exactly.go).
// All randomness then derives from the plan's seed and Job.Order. To keep its environment constant, a child runs in its
// own directory with its files already open (childprocess.go) and its modules already compiled (prepare.go). It always
// writes its history and detailed traces (trace.go), even if they are discarded. Job.Twice verifies that a run repeats
// (repeatcheck.go). Job.Order also reorders goroutines at a replica's I/O operations (package ground).
//
// A run can stop at a chosen time, or branch there and continue differently (branchpoint.go). A bisection uses this to
// find the moment from which every continuation of a failed run fails (bisect.go). Incidents add details that the
// history lacks, such as a failed write or a lost request (incidents.go).
//
// # Differences from a real cluster
//
//   - A paused replica's goroutines continue until they reach its network, disk, state machine or clients.
//   - The log is package ground's, not a file. Clients call the node directly. Only those of a Go test can reach its
//     HTTP handlers (clientport.go), without sockets or TLS.
//   - A flipped bit on a link breaks the connection. Only a checkpoint stream is delivered with the flipped bit.
//   - A checkpoint is sent whole, with Raft's InstallSnapshot, because the network is not a node.SyncNetwork.
//     Incremental transfers and their interruptions are tested over TCP (package node), in drills and in real runs.
//   - A corrupted checkpoint file replaces the old one, so existing mappings stay intact.
//   - A replica whose state has diverged is not restarted unless it is wiped.
//
// # Goroutines
//
//	member.supervise         one per replica, until the cluster stops; startProcess, while it starts
//	incarnation.reap         one per crash, until the old incarnation has stopped
//	sender.Client.Run        one per client, and client.probe after the last fault, until clients.awaitProgress
//	checkedReplica.Deliver   one per request of the simulation's own, until it is answered (steps.go)
//	readers.run              one, and one per call that it starts, if the plan has bursts of queries (readers.go)
//	operator.run             one, if the plan has an operator, until the clients stop (operator.go)
//	ground's pipeline.run    one per follower that raft replicates to, until Close
//	ground's late, Receive   one per asynchronous message, until it is delivered
//	faults                   rollingRestart, wipe, wipeCarefully, staleInstall, transferLeadership, changeMembership,
//	                         healWhen and ground's Swizzle, until the fault or the run ends
//	faultScheduler.provoke   one per fault that waits for a checkpoint, and one per request until raft answers it
//	propertyWatch.start      one, if the application has properties, until the clients have ended
//	explainer.startCapture   one, from the first violation until the replicas' states are captured
//
// A replica of plain raft (Seams.Bare) also runs bareNode.checkpointLoop, and one goroutine per call that waits for
// raft (bareraft.go). In the parent process, Pool.RunAll and search.firstPassingTurn start workers and wait for them,
// and Outcome.watch ends a child process that stalls (stall.go). A child process exits when it has its result.
//
// # Sources
//
// Power loss follows Pillai et al., "All File Systems Are Not Created Equal" (OSDI 2014) and Pebble's strict in-memory
// file system. The catalog of faults follows the simulators of TigerBeetle and FoundationDB, and etcd's robustness
// tests. ground.Transport imitates the network transport of hashicorp/raft 1.7.3.
package sim

// Adding a fault:
//
//  1. Add its `Kind` to `chaos/plan/kind.go`, and its row to `specs.go`. A new kind changes the plans that seeds
//     generate.
//  2. Add an entry to `injectors` for each of its layers, in `chaos/sim/faults.go` and `chaos/real/faults.go`. Count
//     each effect as a hit: a run in which no fault had one is undecided.
//  3. If it can destroy acknowledged data, count that in `chaos/plan/budget.go`. Otherwise the checks report the loss
//     as a violation.
//  4. Add its row to `docs/reference/plans.md`. Use it in `fsmtest`'s scenarios, or give the reason against in
//     `leftOut` (`fsmtest/cluster_test.go`).
//  5. Write it into a plan, and see that it has an effect: `cluster chaos --plan FILE`, with and without `--real`.

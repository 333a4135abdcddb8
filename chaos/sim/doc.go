// Package sim runs a whole cluster in one process under virtual time. Raft, batching, the state machine, Wasm, tracked memory,
// checkpoint files, sessions and clients are real. A replica is a node.Node on a simulated node.Ground (node.StartOn): only the parts
// below node's guards are simulated. Seams.Bare runs plain raft instead (bare.go). Package ground has the network and the log's disk.
//
//	plan ──► cluster (sim.go) ── walk (faults.go, links.go, membership.go, damage.go): each fault at its time
//	            │                        │
//	            │ clients (clients.go)   ▼
//	            │      │        ┌── member (member.go): one replica through all its lives ──┐
//	            │      └──────► │   life (life.go): a node.Node between power on and off    │
//	            │               │     gate       stands still while it is paused            │
//	            │               │     transport  messages, each with its own fate           │──► ground.Network
//	            │               │     disk       log and votes, synced and not              │
//	            │               │     files      checkpoints' real files, journalled        │
//	            │               │   device (device.go): what outlasts a life                │
//	            │               └───────────────────────────────────────────────────────────┘
//	            ▼ watched layers (watched.go, observe.go)
//	     history.Recorder ──► check.Suite, online; replays of the log at the end (replay.go) ──► Verdict
//	                              │ violation                                                     ▲
//	                              └──► states held (witness.go) ──► search for what differs (explain.go, chaos/replay)
//
// Pool (pool.go) runs each plan in a child process, this program started again (child.go): a panic ends one run and is its result.
//
// # Time
//
// All goroutines of a run are in one bubble of testing/synctest: time goes on when all of them wait. Wasm, hashing and files take no
// virtual time; messages, log writes, pauses and clients' waits do. Time stands still while any goroutine runs or waits for a
// sync.Mutex. So no code here sleeps where a lock may be held, and the file layer never sleeps. A slow or hung disk makes checkpoints
// wait before and after the store is called.
//
// # Crash
//
// A life is a replica's time from power on to power off. life.powerOff first stops all its recording, sending and writing, so its later
// actions are invisible. Then the device is taken out as it is at that instant. Unsynced data is kept, lost or torn, as the fault says.
// The old life's goroutines work on a copy that nobody sees again, and are stopped and waited for (bury).
//
//	log        a list of undoable operations since the last sync; lost takes all back, torn some, and a part of one append
//	files      for each file the size that is synced, for each folder the changes of names since it was synced
//
// # Invariants
//
//   - Replicas share no memory but compiled code: what crosses the network or is written is copied (ground.CopyEntry, ground.CopyCommand).
//   - An event is recorded at the moment that it becomes true for its replica, and never after its power is off.
//   - A refused call has certainly not happened; whatever else went wrong leaves a call unknown.
//   - Bugs are planted through Seams only (seams.go, package plant); nothing here or in production code asks whether a bug is planted.
//
// # The same seed, the same run
//
// Pool runs each child under package exact, where the system permits (exactly.go). All randomness then comes from the plan's seed and
// Job.Order. For that, a child runs in its own folder with its files open (workplace.go), and finds its modules compiled (prepare.go).
// It always writes its history and detailed traces (closer.go), even if nobody keeps them. Job.Twice checks that a run repeats
// (twice.go). Job.Order also reorders goroutines where a replica touches the world (package ground). A run may end at a chosen moment,
// or continue differently from there (turn.go). A search uses this to find the moment from which a failed run could only fail
// (certain.go). The run's incidents add details that the history lacks, such as a failed write or a lost request (incidents.go).
//
// # What is not as in the world
//
//   - A paused replica's goroutines go on until they touch the world: its network, disk, state machine, clients.
//   - The log is package ground's, not a file of internal/wal. Clients call the node in the process: there is no HTTP, stream or TLS.
//   - A flipped bit on a link breaks the connection. Only a checkpoint's stream arrives with the flipped bit.
//   - A checkpoint travels whole, with Raft's InstallSnapshot: the network is not a node.SyncNetwork. Transfers of missing pages, and
//     their interruptions, are tested over TCP (package node), by drills and in real runs.
//   - A damaged checkpoint file takes the place of the old one, so that what is mapped stays whole.
//   - A replica with a diverged state is not started again unless it is wiped.
//
// # Goroutines
//
//	member.keep, live, run      one a replica: the cluster's end
//	bury                        one for each crash: ends when the old life is gone
//	sender.Client.Run           one a client, and client.probe after the last fault: clients.settle
//	ground's pipeline.run       one a follower that raft sends to: Close
//	ground's late, Receive      messages that nobody waits for: when they have arrived
//	those of faults             rolling, wipe, wipeCarefully, staleInstall, transfer, membership, partedUntil, ground's Swizzle:
//	                            with the fault, or the run
//	seize                       one, at the first violation: when it holds the replicas' states
//	limit                       outside the bubble: ends the process that takes too long
//
// A replica without guards also runs bare.checkpoints, and one goroutine for each call that waits for raft (bare.go).
// In the parent process, Pool.RunAll and search.escapes start workers and wait for them.
// A child process ends with its result; nothing outlives it.
//
// # Sources
//
// Power loss follows Pillai et al., "All File Systems Are Not Created Equal" (OSDI 2014) and Pebble's strict in-memory file system. The
// catalogue of faults follows TigerBeetle's and FoundationDB's simulators and etcd's robustness tests. ground.Transport imitates the
// network transport of hashicorp/raft 1.7.3.
package sim

// Package real runs a chaos plan against real replicas: one operating-system process each, TCP between them, files on disk.
//
//	        this process                                  a process a replica (Serve)
//	Run ─┬─ fault goroutines ── SIGKILL, SIGSTOP ───────►  node.Node ── journal ── raft.db
//	     │        │   └─ command lines ── standard input ►  storeFaults ──┘
//	     │        └── link conditions                         │
//	     │      proxy n1→n2, n1→n3, … ◄── raft over TCP ──────┤
//	     ├─ clients ── HTTP, client port ────────────────────►│
//	     └─ history.Recorder ◄── events, a pipe ── reporter ──┘ (its own log, votes, roots of its own client port)
//	              └──► check.Suite, the tracker of verified faults
//
// A replica's process is this same program. Through a pipe it tells its parent its log entries, its answer to each message, and its roots.
// Each answer that a client got is compared with those of all replicas. A pipe outlives its writer, so a kill loses nothing that was told.
//
// Links are TCP proxies, one for each directed pair of replicas. Bytes from the dialling replica belong to that pair. Bytes that
// come back belong to the opposite pair.
//
// # Invariants
//
//   - Nothing needs root, and nothing outlives the run. Processes die with their parent (PR_SET_PDEATHSIG and a pipe that ends).
//     Temporary folders are removed in the end.
//   - The code that began a fault undoes it. If several faults hold a replica down, a reference count decides when it runs again.
//   - Supports refuses, before the start, faults that this package can't inject. Draw leaves them out of its plans.
//   - A fault counts as verified once every replica that should be up has caught up. Each must report a root for the newest round
//     known at the fault's end, or a later round. All these roots are compared.
//   - A replica that stopped for a reason of its own is started again only if a fault of the plan has broken its disk.
//
// # Goroutines
//
//   - run.fault, one a fault of the plan: ends with its fault; Run waits for all before the quiet ending.
//   - sender.Client.Run, one a client, and clients.probe, which asks for rounds after the last fault: end with the run.
//   - run.tell reports progress, run.early waits for an interrupt, and strike.returned for a wiped replica: end with the run at the latest.
//   - run.plantLie, if Lie is set: ends with the run at the latest. strike.kill starts one for each victim and waits for them.
//   - child.Process on a thread of its own and member.listen, one each a replica's process: end when it has ended.
//   - Packages chaos/internal/proxy (the links) and chaos/internal/agent (a replica's process) list their own.
//
// # Sources
//
// Proxies in place of firewalls follow Toxiproxy. RLIMIT_FSIZE for a full disk: setrlimit(2). A count of verified faults instead of
// injected ones is the answer to chaos tools that report success while nothing was hit.
package real

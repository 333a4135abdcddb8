// Package fsm is the replicated state machine: it applies rounds to the canisters of a cluster and computes the state
// root of every round. A round is one Raft log entry, holding a batch of messages. A canister is a WebAssembly program
// with its state. The root is a hash of all replicated state.
//
// The package uses no network and no clock. A round carries its own time. The caller supplies the engine and the
// checkpoint files. Only TableVersion opens a file directly (table.go).
//
// # One round
//
//	raft.Log ── DecodeRound ──► attestation compared (raft.go, machine.go)
//	                               │
//	                               ▼
//	        plan: answer repeated messages from their session, find each message's canister (plan.go)
//	                               │
//	            ┌──────────────────┼──────────────────┐
//	            ▼                  ▼                  ▼          in parallel, each (turn.go):
//	        canister a         canister b         canister c       1. its queued messages, within limits
//	            │                  │                  │            2. timer, heartbeat
//	            │                  │                  │            3. the round's messages, in log order
//	            └──────────────────┼──────────────────┘
//	                               ▼
//	        outgoing calls are routed into queues, by canister and order of issue (route.go)
//	                               ▼
//	        results into sessions; state root (root.go); published for queries and checkpoints (published.go)
//
// A message that changes a canister's lifecycle state (lifecycle.go) waits for all earlier messages and runs alone. So
// does a message to the management canister (management.go). Calls from canisters to the management canister run one at
// a time, when the round's calls are routed.
//
// Compile (compile.go) compiles a module before its round, while other rounds run. The round then finds the code in the
// engine's cache. Compile also handles the recompilation that a change of a canister's MemoryBytes or StackUnits needs.
// Code that a canister installs through the management canister is compiled in the round.
//
// # Calls
//
// A message opens a call context (context.go), which lives while calls made on its behalf have no response. A call made
// in round n waits in the callee's queue from the end of round n, and runs in n+1 or later. Its response runs the
// caller's callback at least one round after that. A client's message is pending if its own round does not answer it.
// Its Result says so and names the message by round and position (Ref). A later RoundResult completes the message. The
// session holds the pending result, then the final result, for which Await waits (await.go). While [Machine.HasWork]
// reports true, the leader proposes rounds without messages. A best-effort call whose deadline comes first is answered
// with code 6 (SYS_UNKNOWN); the callee's own response is dropped when it comes.
//
// A sequence number identifies one message of its session. A message that repeats the session's newest number does not
// run, even if its content differs: it gets the first message's result. A message with an older number is stale.
//
// An update with a [Request] has no session. Instead, the state remembers its ID and its result until the request
// expires (request.go).
//
// An HTTP outcall waits in the state until a leader proposes the result that the replicas have agreed on, or until its
// deadline (outcalls.go). Signing keys are derived from a secret in the bootstrap entry (management_signing.go).
//
// Calls run in a later round because the canisters of one round run concurrently. Running a call at once would make one
// canister wait for another.
//
// # Fuzzing
//
// An [Explorer] lets a fuzzer run executions one at a time, in any order that the Internet Computer allows, and go back
// to saved states (explorer.go). It computes no roots.
//
// # Invariants
//
//   - The state after a round is a pure function of the state before it and the round's bytes. Worker count, tracker,
//     Raft batch boundaries, restarts and checkpoint intervals cannot change it.
//   - Everything that messages can change is in the State: the root and checkpoints cover the same data.
//   - A host failure, such as an I/O error, stops the machine permanently: every later call returns that error, and no
//     later round changes anything. The failure never becomes a result, since the other replicas would not see it.
//   - A published State is immutable, and its pages stay until the last query or checkpoint releases it.
//   - Outcomes follow the state's rule set (rules.go). A log without a bootstrap entry ([Charter]) has the first rule
//     set for ever.
//   - A round's attestation, the leader's root of an earlier round, is only compared; it never reaches the state.
//   - Every call gets exactly one response that runs a callback, unless its canister is reinstalled first. A response
//     is never refused.
//   - A canister runs under its own limits, copied from the cluster's at installation. A later change of the cluster's
//     Limits does not affect the canister.
//   - A call context is stored if and only if one of its calls is outstanding. A stopped canister has no contexts.
//   - Every cycle is either in a canister's balance or attached to one call, context or response. Their total is the
//     cycles minted minus those burned (cycles.go).
//   - A page belongs to one canister and its snapshots, and is released when none of them has it (snapshots.go).
//   - A canister's Wasm instances are closed once no published state that refers to them is in use.
//
// # State root
//
// All integers are big endian, H is SHA-256, and every hashed text begins with its own domain tag:
//
//	state    = H("lockstep/state/2" ‖ round u64 ‖ time i64 ‖ limits ‖ next session u64 ‖ next canister u64 ‖
//	             sessions root ‖ number of canisters u64 ‖ canister hash, ascending by ID)
//	         = H("lockstep/state/3" ‖ rules u64 ‖ cluster 16 bytes ‖ as above), if the log has a charter (bootstrap.go)
//	         = H("lockstep/state/4" ‖ rules u64 ‖ cluster 16 bytes ‖ parts ‖ as the first), from Rules4 on
//	parts    = H("lockstep/parts/1" ‖ for each part that is not empty: length of its name, name, hash) (parts.go)
//	limits   = H("lockstep/limits/2" ‖ limits as deterministic CBOR)
//	canister = H("lockstep/canister-entry/2" ‖ head ‖ canister.State root ‖ contexts ‖ calls ‖ queue)
//	head     = H("lockstep/canister-head/2" ‖ canisterHead as deterministic CBOR: ID, name, module hash, controllers, limits, …)
//	           then H("lockstep/canister-with-chunks/1" ‖ head so far ‖ chunks), if the canister holds chunks of a module
//	           then H("lockstep/canister-head/4" ‖ head so far ‖ cycles and hook ‖ profile ‖ snapshots) (profile.go)
//	           then H("lockstep/canister-head/3" ‖ rules u64 ‖ head so far), if it was installed under rules 2 or later
//	chunks   = H("lockstep/chunks/1" ‖ H("lockstep/chunk-list/1" ‖ their list as CBOR) ‖ root of their pages)
//	contexts = H("lockstep/contexts/1" ‖ context hash, ascending by ID), context = H("lockstep/context/1" ‖ as CBOR)
//	calls    = H("lockstep/calls/1" ‖ call hash, ascending by ID),       call    = H("lockstep/call/2" ‖ as CBOR)
//	queue    = H("lockstep/queue/1" ‖ item hash, oldest first),          item    = H("lockstep/queued/1" ‖ as CBOR)
//	sessions = Merkle tree of fan-out 64 over the low 12 bits of the session number (session.go):
//	           H("lockstep/sessions/2" ‖ which of the 64 groups have sessions, bit by bit, u64 ‖ their hashes)
//	           group   = H("lockstep/session-group/2" ‖ which of the 64 buckets have sessions u64 ‖ their hashes)
//	           bucket = H("lockstep/session-bucket/1" ‖ session hash, ascending by number)
//	           session = H("lockstep/session/2" ‖ session as deterministic CBOR)
//
// An empty bucket, group or tree, and an empty list of contexts, calls or items, hashes to 32 zero bytes. Raft's index
// and term are not in the root: a state carried to another cluster keeps it.
//
// The hash of the remembered requests is the sum of their hashes. It finds a divergence, but would not withstand a
// forger.
//
// # Goroutines
//
// Apply, Snapshot and Restore run on raft's FSM goroutine. A round starts at most Config.Workers goroutines and waits
// for them. Compile, queries, Inspect, Await, HasWork, Status, Roots and a checkpoint's Persist run concurrently, on
// their callers' goroutines. So does MapCheckpoint, which switches the machine to another page store between two
// rounds (mapping.go). After it and after Restore, one goroutine verifies the mapped files (verify.go); it ends soon
// after the machine is closed.
//
// # Sources
//
// Schneider, "Implementing Fault-Tolerant Services Using the State Machine Approach" (1990). Ongaro, "Consensus:
// Bridging Theory and Practice" §6.3 (sessions). The FSM contract of hashicorp/raft. The Internet Computer's interface
// specification (call contexts, reject codes, canister life cycle).
// docs/internet-computer/canisters.md lists the differences.
package fsm

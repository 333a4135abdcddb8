// Package workload generates the messages that clients send, and validates the modules that they call.
//
//	file of JSON lines ──Parse──► Workload ──Stream(seed, client)──► Message, Message, …
//	a module's exports ──Probe(seed, client)──────────────────────► Message, Message, …
//	weighted calls     ──Draw(seed)──► Load, which can be sent to other processes ──Open──► Workload and Modules
//	a module's file    ──ParseModule──► Module; CompleteModules adds the built-in ones
//
// docs/reference/workloads.md describes the file format. A line is a message or a generator of messages. Generators on
// adjacent lines are interleaved by a permutation that needs no memory (choice.go), so generating any message takes
// constant time.
//
// A line's calls can go through relay canisters or be signed (route.go), and a generator calls the management canister
// (manage.go). These need principals, which follow from the order in which a run installs the modules.
//
// The package also has the signers' test identities (signer.go), a check of generated arguments (argcheck.go), and the
// description of a load in a history's header (header.go).
//
// # Invariants
//
//   - A message depends only on the file's text, the modules, the seed and its position. The number of clients does not
//     change the set of messages. The messages of a Probe depend on the modules, the seed and the client's number.
//   - The memory that a file can make this process use is bounded (workload.go). An invalid file is rejected as a
//     whole, with line numbers for its errors.
//   - A module that the cluster would reject is rejected here, before the cluster starts.
//
// The package starts no goroutines and knows nothing of clusters. Packages chaos, chaos/real and chaos/sim send the
// messages.
package workload

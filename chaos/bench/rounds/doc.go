// Package rounds measures writes and reads of three replicas on this machine: Lockstep, bare hashicorp/raft, and etcd where it is installed.
// It is `cluster bench rounds`.
//
//	            ┌─ requests, stream ─► 3 × cluster node, canister kv
//	N clients ──┼─ requests ─────────► 3 × hashicorp/raft on the same log store, with rounds as entries, applied to a Go map
//	            └─ HTTP, gRPC ───────► 3 × etcd
//
// # Method
//
// Each client waits for an answer before it sends again, and keeps its connection to the leader. Values have 256 bytes.
// A write is answered when a majority has it on disk. Reads are linearizable.
//
// The systems take turns in short slices, so that a noisy machine disturbs all alike. A figure is the median of its slices. Processor time
// is that of the three server processes, without the clients. Every read is compared with the last acknowledged write of its key. In the
// end all keys are read.
//
// Bare raft stands behind HTTP and gathers rounds by Lockstep's rule, so both sides of that ratio include HTTP and the clients. Its rounds
// may come out smaller or larger; the table shows their size. Its leader writes before it sends, while Lockstep's does both at once.
//
// # Goroutines
//
// One for each client during a slice, and two for the gRPC connection. One waits for each etcd process to
// end. ServeBare starts one that proposes rounds. No process or folder outlives Run.
package rounds

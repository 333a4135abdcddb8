// Package rounds implements `cluster bench rounds`. It measures writes and reads on three local replicas of Lockstep,
// of bare hashicorp/raft, and of etcd if it is installed. `make bench-rounds` builds etcd first.
//
//	            ┌─ requests, stream ─► 3 × cluster node, canister kv
//	N clients ──┼─ requests ─────────► 3 × hashicorp/raft on the same log store, with rounds as entries, applied to a Go map
//	            └─ HTTP, gRPC ───────► 3 × etcd
//
// # Method
//
// Each client has one request in flight and keeps its connection to the leader. Values have 256 bytes. A write is
// acknowledged when a majority has it on disk. Reads are linearizable.
//
// The systems run alternately in short time slices, so that noise affects them equally. Each figure is the median of
// its slices. CPU time is that of the three servers, without the clients. The value that each read returns is compared
// with the last acknowledged write of its key, and all keys are read at the end.
//
// Bare raft is served over HTTP and batches requests as Lockstep does, so the figures of both include the cost of HTTP
// and of the clients. Its rounds may be smaller or larger; the table shows their size. Its leader appends before it
// replicates, while Lockstep's does both in parallel.
//
// # The Go package
//
// With Config.PackageMB, Lockstep runs an ordinary Go package, and the same package as a native raft.FSM replaces bare
// raft. Clients call both through /v2/json, and Lockstep also through one generated client, with random keys of a
// filled map. The figures are those of all slices together. Further rows have reads mixed with writes, the memory at
// rest, and the pause of an upgrade.
// docs/internals/benchmarks.md describes the method.
//
// # Watches
//
// With Config.Watches, the generated client watches keys of that package, and gRPC clients those of etcd. Each watcher
// has a connection of its own to the leader. Updates come at a fixed rate. Slices with and without watchers alternate,
// and after each, every watcher of an updated key must have its last value.
//
// # Goroutines
//
// There is one per client or watcher during a slice, one for an upgrade, two for each gRPC connection, and one per
// etcd process. ServeBare starts one that proposes rounds. No process or directory outlives Run.
package rounds

// Package bench measures the cost of checkpoints: disk space, bytes transferred, time, and the delay to concurrent
// rounds. It compares the results with the project's targets. `cluster bench checkpoint` prints them.
//
//	plain.go       one memory of random pages without a canister
//	disk.go        its checkpoints: bytes written, merges, room on disk, the time to write and to verify
//	transfer.go    bytes that are sent to a follower
//	countingfs.go  a file layer that counts bytes written and bytes on disk
//	machine.go     a state machine with a canister, and its checkpoints
//	rounds.go      round latency: alone, during checkpoints, and during equivalent CPU and disk load
//	canisters.go   checkpoints of thousands of small canisters
//	restore.go     a process of its own that restores a checkpoint as a node does, and runs a message
//	compress.go    pages of a real Wasm memory through compressors
//
// Times are wall-clock times of interleaved runs in one process, each reported next to its baseline. Byte counts are
// exact.
package bench

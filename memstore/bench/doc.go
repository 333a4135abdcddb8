// Package bench measures dirty-page tracking with real Wasm. It runs every tracker over a matrix of access patterns,
// and compares the results with the project's targets.
//
//	guest.go --> rig: one wasmtime instance, in one of three modes --> samples --> Result --> Text, JSON, SVG
//
//	tracked     memory under a memstore tracker
//	untracked   a fresh private mapping of the checkpoint file for each message, as after a restore
//	resident    ordinary resident memory, the lower bound
//
// Costs are the CPU time of the process, which other load still raises; wall time is recorded too. The cost of a
// message covers arming the tracker, execution, finding and comparing dirty pages, and rearming. Copying dirty pages
// into the store and merging them into the trie is the same for all trackers, and is reported separately. The series of
// a cell are interleaved, and medians are reported with quartiles.
//
// The audit runs at a replica's rate for rounds of one message: every 32nd update reads 2 MiB. The figures of the mixed
// workload, which are means and maxima, include it. Medians and cold messages do not.
//
// Run starts no goroutine that outlives it.
package bench

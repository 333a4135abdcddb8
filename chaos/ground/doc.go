// Package ground simulates the network and the disks of hashicorp/raft replicas, and injects faults into them. It is
// independent of the state machine. Package chaos/sim and the clusters of fsmtest both use it.
//
//	raft ──► Transport ──► Gate ──► Network: each message has a Fate, decided by the Rules in force ──► Transport ──► raft
//	  └────► Disk ───────► Gate ──► Faults: how long an operation takes, and whether it fails
//	                                  Image: the data that survives a crash
//
// # Faults
//
// The faults of package plan are implemented here for both simulators: network faults by RuleOf, Swizzle and Redeliver,
// disk faults by DiskFaults, and crashes and pauses by Trap, Gate and Disk.After.
//
// # Time
//
// All waits use timers, which take no real time in a testing/synctest bubble. Nothing sleeps while it holds a lock,
// since virtual time would stand still.
//
// # Crash
//
// To crash a replica, first close its Disk.Dead channel and its Transport, which isolates it. Disk.After then returns
// the Image to restart from. Unsynced writes are kept, lost or torn. The goroutines of the crashed replica may keep
// running, but they cannot change that Image.
//
// # Goroutines
//
// There is one goroutine for each AppendEntries pipeline and each Swizzle, and one for each message that is delivered
// late or that waits at the Gate of a paused replica.
package ground

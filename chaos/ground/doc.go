// Package ground is what replicas of hashicorp/raft stand on in a simulation: a network, and disks that lose their power. It knows nothing of the
// state machine above. The simulator of Lockstep's own cluster (package chaos/sim) stands on it, and so does the cluster of fsmtest.
//
//	raft ──► Transport ──► Gate ──► Network: each message has a Fate, decided by the Rules in force ──► Transport ──► raft
//	  └────► Disk ───────► Gate ──► Faults: how long an operation takes, and whether it fails
//	                                  Image: what outlasts the machine
//
// # Faults
//
// A fault of package plan acts here, for both simulators. It acts on messages by RuleOf, Swizzle and Redeliver, on a disk by DiskFaults, and on a life by
// Trap, Gate and Disk.After.
//
// # Time
//
// Everything here waits by timers. In a bubble of testing/synctest these take no time. Nothing sleeps while it holds a lock, since virtual time
// would stand still.
//
// # Crash
//
// Close the machine's dead channel and its Transport first: from then on nothing of it reaches anybody. Disk.After gives the Image for the next
// life. What was written and not synced is kept, lost or torn. The old life works on a copy that nobody sees.
//
// # Goroutines
//
// Each pipeline and each Swizzle has one. So has each message that is delivered late, or that waits at the Gate of a frozen replica.
//
// # Copies
//
// Package fsmtest is a module of its own, and cannot import this one. It has a copy below fsmtest/internal, which go generate makes.
// TestCopiesAreCurrent fails when the two differ.
package ground

//go:generate go run -C ../.. ./internal/copies

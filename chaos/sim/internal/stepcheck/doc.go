// Package stepcheck compares each step of a simulated replica with the rules that keep Raft safe.
//
// A missing sync, a wrong vote or an unconfirmed read does harm only if further faults strike at the right moment, so
// a history rarely shows it. The observers here see the step itself, and the replica's disk at that moment.
//
//	package sim ── Step (step.go) ──► Suite.Observe ──► durability ────────────────► sync-checked events
//	     ▲                                 │            all other observers ───────► rule-checked events
//	     └──────────── Replica ◄───────────┘                                               │
//	                                                     package check: "durability", "protocol" ──► verdict
//
// To add a check, write an observer in a new file and add its line to registry (suite.go). reads.go is a short example.
//
// # Invariants
//
//   - An observer keeps its own state. Observers share only the record of synced data (synced.go).
//   - An observer sees the simulation only through Step and Replica.
//   - A replica that is not connected has no effect on the others, so its steps are not judged. They are still
//     observed: a crashed replica's goroutines run on for a while, even after it has restarted.
//   - Each kind of event reports only the run's first violation, or else the number of comparisons.
//
// # Goroutines
//
// The package starts none. Observers run on the replicas' goroutines, concurrently, so each locks its own state. They
// must not sleep: the replica may hold a lock, and virtual time stands still while a goroutine waits for one.
package stepcheck

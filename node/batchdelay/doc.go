// Package batchdelay decides how long a new round waits for the clients that the previous round has just answered.
//
// Clients with one request in flight tend to split into two groups: one is in the current round while the other queues.
// If the queue is proposed at once, the split persists and every message waits for two rounds. A short delay merges the
// groups. A single client is never delayed.
//
//	at once     [A A] [B B] [A A] [B B]
//	gathered    [A A]  [B B A A]  [B B A A]
package batchdelay

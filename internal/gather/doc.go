// Package gather decides how long a round waits for the senders that the round before has just answered.
//
// Clients that wait for their answers fall into two groups: one is in a round while the other queues. If the queue leaves at once, it stays so, and every
// message waits for two rounds. A short wait makes one group of them. A lone sender never waits.
//
//	at once     [A A] [B B] [A A] [B B]
//	gathered    [A A]  [B B A A]  [B B A A]
package gather

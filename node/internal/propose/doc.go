// Package propose is the leader's path into Raft. A [Batcher] groups messages into rounds, [Clocks] chooses the time
// of each round, and a [Reader] obtains the read index for linearizable queries.
//
//	Submit ► queue ► round, within size and cost limits ► raft.Apply ► each sender's result
//
// A round costs each replica a sync, a root and some wake-ups, whatever it holds. So messages wait for the previous
// round, and are proposed as one batch. Between distant replicas that adds up to one round trip, unless more rounds may
// be in flight. A fixed timer would delay every message of a quiet cluster.
//
// # Invariants
//
//   - Each sender gets its own result, or an error with an outcome. A message that never left the queue is refused.
//   - Ordered messages keep their order, as do the messages of one session.
//   - A query's read index is confirmed by requests that were sent after the query arrived.
//
// # Goroutines
//
// A Batcher runs one loop, one goroutine for each round in flight, and one while it consults Hooks.First. A Reader
// runs one loop. Close both before Raft shuts down, since Raft may never complete a future afterwards.
package propose

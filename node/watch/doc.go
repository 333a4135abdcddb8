// Package watch lets a request on the leader wait until the answer of a query changes. A watch is a sequence of such
// requests, its polls. Each names the token of the answer that its client has, so a replica keeps nothing between them
// but a cache, and any leader can go on.
//
//	poll ─┐                        ┌─ the poll's own goroutine, for a first answer
//	poll ─┼─▶ entry ◀── refresh ◀──┼─ the lane of cheap queries  ◀─┬─ a new round, or a hint of its update
//	poll ─┘   one for equal polls  └─ the lane of costly queries ◀─┴─ the passing of time
//
// An entry runs again only if its canister's hash has changed, or if it has read the clock. The state's time stands
// still in an idle cluster, so such a query also runs with the present time, outside the log. Only if that forecast
// differs does the leader propose a round.
//
// Unlike a stream of events, a poll needs no buffer for a slow client, and passes proxies. Dirty pages cannot tell
// which entries an update concerns: in a Go heap, every write dirties pages that every query reads.
//
// # Invariants
//
//   - A poll's answer is that of a real round, and holds for a state that is at least as new as the one at its start.
//     The caller has waited for a read index, so the poll is a linearizable query.
//   - A token is a hash of the answer. So it means the same after a failover, an upgrade or a restore.
//   - An answer that has used random numbers reaches only one watch, whose tokens also name its entry.
//   - Load delays watches, and not calls: each lane has a share of one core, first answers have half of the cores, and
//     clients that keep getting new answers are paced.
//   - Time comes from package time, and costs have a floor in fuel. So the package is deterministic in a simulation.
//
// # Goroutines
//
// While there are entries, there is a goroutine for each lane, one that follows the rounds, and one that ticks.
package watch

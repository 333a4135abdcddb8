// Package outage decides when the network of one caller fails, or its process does. Package clustertest applies that
// to the caller's HTTP requests.
//
//	seed ─▶ Mix ─▶ kinds ─┐
//	a saved list ─────────┼─▶ Schedule.Strike(caller, call) ─▶ Active ─▶ Schedule.Struck ─▶ a list to shrink
//	Parse ─▶ Script ──────┘
//
// An outage begins with a call, and not at a time. So it strikes while something is at stake, and it keeps its meaning
// when shrinking moves that call.
//
// # Invariants
//
//   - The list of the outages that have struck repeats the run that generated them.
//   - Unless it is scripted, an outage ends within Config.Duration. So a test can judge a quiet service afterwards, also
//     when the outage has moved.
//   - Each caller and call has a random source of its own. So the order of goroutines does not matter, and frequent
//     polls do not absorb the outages of rare calls.
//
// The package starts no goroutines, apart from the timer that ends an outage.
package outage

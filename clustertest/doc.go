// Package clustertest runs a Go test's own clients against replicated programs, under faults and in virtual time. An
// optional sequential model judges every reply. It needs no TestMain, no installed command and no privileges.
//
//	func TestCounter(t *testing.T) {
//		options := clustertest.Options{Model: func() any { return new(model) }}
//		clustertest.Run(t, options, func(c *clustertest.Client) {
//			c.Parallel(3, func(c *clustertest.Client) {
//				for c.Loop() {
//					c.Call("Add", c.Rand.IntN(10))
//				}
//			})
//		})
//	}
//
//	type model struct{ sum int }
//
//	func (m *model) Add(n int) int { m.sum += n; return m.sum }
//
// [Client.Serve] and [Client.Go] run a service's front end and workers as processes. They reach the replicas through
// [Client.HTTPClient], with the generated client that ships, and suffer outages, stops and crashes of their own.
//
// For tests that need real time or sockets, [Start] starts a real cluster in the test's process.
//
// docs/clustertest.md in the repository is the manual.
//
// # Models
//
// A model is a Go value with a method for each method that the clients call. The method takes the call's arguments,
// optionally after a [Call], and returns the expected results, optionally followed by an error. The model gets the
// calls in the order of the log, including those whose outcome the client never learned. A query comes after the round
// whose state it read. So no search for a linearization is needed, and the first wrong reply is named.
//
// # How it works
//
//	Run ─▶ saved cases, then seeds ─▶ testCase ─▶ execution ─▶ outcome ─▶ shrink ─▶ testdata/, report
//	                                                 │
//	          Client ─▶ network ─▶ localMachine      │  NoRaft: this process, on an fsm.Explorer
//	          Client ─▶ package sim                  │  Simulated: a child process that runs the test again
//	                        └── rounds ─▶ journal ─▶ judge ─▶ model
//
//	http.Client ─▶ transport ─▶ attempt ─▶ a replica's handlers, or those of a process
//	                               └── outage.Schedule, timeline
//
// # Invariants
//
//   - A run passes only if everything in it was judged. A layer passes only if a call succeeded in one of its runs.
//   - A step of [Client.Loop] has its own seed, so it makes the same choices when other steps are removed.
//   - A pause begins only while all of the test's code waits in Loop or Parallel. It never separates the clients' clock
//     from the programs'.
//   - A failure is only logged if it is the model's or a client's, and the run passes without its pauses.
//   - Generated outages end within Options.Duration, and a service's loops last that long even without steps.
//   - A process has no effect on a run after its crash, except through variables that the test shares.
//   - The judge trails the log by a bounded window. A query that falls behind it is refused, never left unjudged.
//
// # Goroutines
//
// A run's goroutines are in one testing/synctest bubble: one for each client, and without Raft one for the timers and
// one for each late request and each call between programs. A process has two: for its function, and for its
// restarts. The model runs on one goroutine at a time. A goroutine outside the bubble watches for stalls.
package clustertest

// Package outcalls carries out the HTTP outcalls that wait in the replicated state.
//
//	leader ── asks each voter, itself too ──► send the request, run the transform, keep the result
//	   ◄────────────── results ──────────────────┘
//	   └── fsm.AgreeOnOutcall ──► one message in the log ──► the canister's callback
//
// The replicas agree outside the log. Every replica's response in the log would multiply its size, and keep data that
// no canister sees.
//
// # Invariants
//
//   - A replica sends a request only when a leader asks. A leader asks only after it has confirmed that its state is
//     current. So neither replaying a log nor catching up sends anything.
//   - A replica keeps its result until the outcall has ended, so a change of leader does not make it send the request
//     again. After a restart it may.
//   - A request that is not replicated, and is neither GET nor HEAD, is sent at most once: the leader first commits a
//     claim, a log message that marks the request as sent.
//   - The state machine ends every outcall at its deadline, whatever happens here.
//
// # Goroutines
//
// There are none while no outcall is pending. Otherwise there is one loop, and one goroutine for each request, each
// question to a peer and each proposal. Close waits for them.
package outcalls

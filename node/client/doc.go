// Package client calls a Lockstep cluster over HTTP. It finds the leader, fails over between nodes, and retries calls
// when that is safe.
//
// # Outcomes
//
// A call that returns a [Response] reached the state machine; its Status says whether the canister replied, rejected
// or trapped. A call that got no result returns a [*CallError]. Its outcome is either refused (the call did not take
// effect) or unknown (it may have).
//
// [Client.Update] does not retry after an unknown outcome. A [Session] does: it numbers its messages, and the cluster
// answers a repeated number with the first result.
//
// # Frozen nodes
//
// A frozen process accepts connections but never responds. A client with several addresses probes a node after
// waiting half a second, and tries the next if the probe takes over a second. It sends an update outside a session
// only to a node that has just responded.
//
// # Streams
//
// A busy client sends updates and queries over one stream for each node. The stream's goroutine exits once no call is
// waiting, after half a second of silence or [Client.Close].
package client

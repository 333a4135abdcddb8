// Package httpapi serves a node's client port. It reaches the node only through [Backend]. routes.go lists the routes,
// and docs/reference/http-api.md describes them.
//
//	request ► token (auth.go) ► host and origin (origin.go) ► timeout, body (request.go) ► handler
//	    on a follower:  forwarded once to the leader (forward.go)
//	    on the leader:  inspect_message.go ► compile.go ► Replica.Submit ► response.go
//
// # JSON
//
// The paths below /v2/json call Go programs in JSON (json_calls.go). The message's argument is that JSON, and the
// module converts it (json_v2.go). The opt-in is a path because the other routes ignore unknown headers and parameters,
// and accept any body.
//
// # Streams
//
// /v1/messages (stream.go) and /v2/json/stream (json_stream.go) carry many calls in one full-duplex request. They share
// the connection's handling (stream_serve.go). Messages keep their order, and calls are independent. Both
// hold back calls while the results that are due would take too much memory (stream_replies.go).
//
// # Watches
//
// A poll of a watch is a linearizable query that waits in the replica's hub (watch.go). It holds a connection for
// long, so polls have a limit of their own (watch_limit.go).
//
// # Limits
//
// The header Lockstep-Timeout sets a request's time limit, an hour at most; the default is Config.RequestTimeout. A
// follower forwards the remaining time. A body counts against Config.QueueBytes as it arrives, whatever length it
// announces. A body that stalls for 10 s is refused.
//
// A follower cancels a forwarded request when another node leads and the old leader is unresponsive. The outcome of
// an update is then unknown, and a query is refused.
//
// # Browsers
//
// A cross-origin request that may change something gets 403, as does any request with an unknown Host. Known hosts
// are IP addresses, localhost, the hosts of Config.Peers, the names in the certificate and Config.AllowHosts. A name
// below localhost is a canister's web site (website.go). A request to a known host can also name a canister; the
// response is then a redirect, or is kept from acting for the node's origin (website_address.go).
//
// The paths of the Internet Computer's interface exist on every host. Canisters' pages and Config.AllowOrigins may make
// cross-origin requests to those paths, but to no others (ic_auth.go). Package icapi answers such requests on the
// leader (ic.go).
//
// # Held states
//
// Clients compare two live replicas by walking the hash trees of their states (pinnedstate.go). POST /v1/states?round=N
// holds the state after round N, and waits up to 5 s for a future round. The newest 17 rounds are available, or fewer
// if they retain over 16 MiB of replaced pages; an older round gets 409. POST /v1/states/ID/read returns canisters,
// sessions, pages and trie nodes.
//
// A state is released by DELETE, after 15 s without use, or after 2 minutes. At most 4 are held, since their pages
// stay in memory.
//
// # Goroutines
//
// Server.Close ends the accept loop, the watcher of key files and all requests. Handlers wait for the goroutines that
// serve a stream or call peers. Only a compilation outlives its request; closing the engine waits for it.
package httpapi

// Adding a route:
//
//  1. Write the handler in `node/internal/httpapi`. If it needs the leader, forward it with `forwardRequest`, as
//     `queries.go` does.
//  2. Add its row to `routeTable` in `routes.go`.
//  3. Add a case to `server_test.go`, and a line to `docs/reference/http-api.md`.

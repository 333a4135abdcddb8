// Package simhttp carries HTTP requests to handlers without sockets, so that they can run in a testing/synctest bubble.
//
//	http.Client ─▶ Send ─▶ Path.Connect ─▶ Path.Cross(Request) ─▶ Server ─▶ http.Handler
//	            ◀───────────────────────── Path.Cross(Response) ◀─┘
//
// A [Path] decides the delay and the faults of each part of an exchange. Both bodies may be streamed, and each of their
// chunks then crosses the path by itself.
//
// net/http over net.Pipe would hide which request a byte belongs to. It also holds mutexes while it reads a body, and a
// goroutine that waits for a mutex stops virtual time.
//
// # Invariants
//
//   - Each exchange has a connection of its own, which ends when the client leaves or the Server's life ends.
//   - The hooks of net/http/httptrace report a connection exactly if the request may reach the handler. Clients tell a
//     refusal from an unknown outcome by them.
//   - A handler's context has none of the client's values, except the sender.
//
// There are no trailers, interim responses or hijacked connections.
//
// # Goroutines
//
// An exchange has one for the handler, one for a streamed request body, and one for a queued request.
package simhttp

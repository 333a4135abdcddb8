// Package simhttp carries HTTP requests to handlers without sockets, so that they can run in a testing/synctest bubble.
//
//	http.Client ─▶ Send ─▶ Path.Connect ─▶ Path.Cross(Request) ─▶ Server ─▶ http.Handler
//	            ◀───────────────────────── Path.Cross(Response) ◀─┘
//
// A [Path] decides the delay and the faults of each part of an exchange. Both bodies may be streamed, and each of their
// chunks then crosses the path by itself.
//
// A path between net/http's transport and server would not know which request a byte belongs to. So a user's handler
// gets those two behind the path, over a net.Pipe; see [Server.IsReal].
//
// # Invariants
//
//   - Each exchange has a connection of its own, which ends with the Server's life, or when the client leaves. A real
//     server's handler outlasts a client that has its whole response.
//   - The hooks of net/http/httptrace report a connection exactly if the request may reach the handler. Clients tell a
//     refusal from an unknown outcome by them.
//   - A handler's context has none of the client's values, except the sender.
//
// There are no interim responses or upgraded connections, and only a real server has trailers.
//
// # Goroutines
//
// An exchange has one for a handler that is not inline, one for a streamed request body, and one for a queued request.
// A real server adds those of net/http.
package simhttp

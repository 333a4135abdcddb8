// Package callline is the format of POST /v2/json/stream, in which a generated client sends many calls at once. Each
// line stands for one request below /v2/json/, or for its response:
//
//	ID TARGET SESSION SEQUENCE IDENTITY ARGUMENTS  ─▶
//	ID cancel                                      ─▶
//	                                               ◀─  ID STATUS CALLED BODY
//
// The bodies end their lines, so they pass unchanged and unparsed. A header that a request or a response would lack is
// "-", or 0 if it is a number. A replica that ends the stream says why in a line of JSON, as for /v1/messages.
//
// Generated clients import only the standard library, so package client has its own half of this format.
// Clients that are in use must keep working: a change needs another value of [Header].
package callline

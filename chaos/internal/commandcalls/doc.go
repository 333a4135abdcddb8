// Package commandcalls records the calls of a user's command in the history of a run. It is HTTP middleware in front of
// the command's proxy, so it sees what the command sees: the proxy's retries are part of one call.
//
// It records updates, queries and lifecycle changes of the HTTP API, the lines of streams, and the calls and queries of
// the Internet Computer's interface. It does not record requests for a canister's web site, or streams in UTF-16.
//
// A call below /v2/json is recorded with its arguments and result in JSON, as the command has seen them.
// Only a Go error is recorded in Candid, so that the checks recognize it. Each poll of a watch is a query.
//
// # Invariants
//
//   - Requests and responses pass through unchanged.
//   - A call's Invoked event is recorded before the call is forwarded, and its Returned event after the result has
//     arrived. So the interval between them contains the instant at which the call took effect.
//   - A result that cannot be decoded, or matched with exactly one call, is recorded as unknown.
//
// The package starts no goroutines.
package commandcalls

// Package calltext formats calls and replies for people, each on one short line:
//
//	acquire("L", "alice") → {owner: "alice", token: 3}
//	acquire("L", "bob") → busy
//
// Candid is decoded by the canister's interface, and shown without type annotations. The Ok or Err around a result is
// left out: an error's text has no quotes, and every other Candid text has. Bytes that are not Candid are shown as text
// if possible, and otherwise in hexadecimal. Long values are cut, so two different values may look the same.
//
// A call in JSON is shown in its JSON.
//
// The output is valid UTF-8 without control characters.
//
// The package also rewrites arguments so that their empty slices and maps are nil, and back (omitted.go).
package calltext

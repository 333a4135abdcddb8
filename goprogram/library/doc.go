// Package library is the one table of the libraries that Lockstep knows, by their exact import paths. A path that only
// resembles a row's, as catalog resembles log, is unknown. Each caller decides which way it errs in that case.
//
// The rows are in table.go, and [Library] says how to add one. Users' test binaries get a copy of this package, so it
// imports only the standard library.
package library

// Adding a library:
//
//  1. Add a row to `goprogram/library/table.go`. Check each name against the library's source.
//  2. Run `go test ./goprogram/library`.
//  3. If it is for logs, metrics or traces, name it in `docs/reference/own-raft.md`.
//  4. To compare a store by its rows, set `Store`, list its `transactionTypes`, and write a reader in
//     `fsmtest/judge/image`. Test that against the real library in `image/storetest`, with `make quick-stores`.
//     That module requires the main one, so run `go mod tidy` there too when a dependency changes.

// Package goversion has the table of the versions of Go that modules have been built with. The builder, the
// reader of states, the Makefile and the packaging all follow it, and a test compares the manual with it.
package goversion

// Adding a version of Go:
//
//  1. Add its row to `internal/goprogram/goversion/table.go`. The numbers come from the types `runtime.moduledata` and
//     `abi.MapType` in its source. Set `OldCollector` only if it still accepts that `GOEXPERIMENT`.
//  2. Compare its runtime with what `internal/guest/internals_unsafe.go` links to, with `redirections` in
//     `internal/gobuild/redirect.go`, and with the sources that `internal/goprogram/gostate/doc.go` and
//     `internal/guest/twin/doc.go` name.
//  3. Read its release notes. New syntax concerns `internal/gobuild` and `internal/gosource/infer`, and gets a case
//     like `TestGo127Features`. New standard packages concern `internal/library` and the lists of names in
//     `internal/gobuild`. `golang.org/x/tools` must know the new syntax, or builds warn that effects are unknown.
//  4. Run `TestHooks` in `internal/gobuild/stdlib` with it. Each anchor in `edits.go` must occur exactly once in its
//     source, or the search of a native `raft.FSM` is undecided, and recorded unit tests vary.
//  5. Raise the `go` line of `go.mod`, and run `go mod tidy` in the modules that require it.
//  6. Run `make check-full`, which now compiles with the new version. A test then names the
//     pages, the starters and the Dockerfile that still have the old number.
//
// Leave package `internal/text/frozen` as it is.

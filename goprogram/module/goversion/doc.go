// Package goversion has the table of the versions of Go that modules have been built with. The builder and the reader
// of states follow it, and a test compares `go.mod`, the manual and the packaging with it.
package goversion

// Adding a version of Go:
//
//  1. Add its row to `goprogram/module/goversion/table.go`. The numbers come from the types `runtime.moduledata` and
//     `abi.MapType` in its source. Set `OldCollector` only if it still accepts that `GOEXPERIMENT`.
//  2. Compare its runtime with what `goprogram/guest/internals_unsafe.go` links to, with `redirections` in
//     `goprogram/gobuild/redirect.go`, and with the sources that `goprogram/module/gostate/doc.go` and
//     `goprogram/guest/twin/doc.go` name.
//  3. Read its release notes. New syntax concerns `goprogram/gobuild` and `goprogram/internal/infer`, and gets a case
//     like `TestGo127Features`. New standard packages concern `goprogram/library` and the lists of names in
//     `goprogram/gobuild`. `golang.org/x/tools` must know the new syntax, or builds warn that effects are unknown.
//  4. Run `TestHooks` in `goprogram/gobuild/stdlib` with it. Each anchor in `edits.go` must occur exactly once in its
//     source, or the search of a native `raft.FSM` is undecided, and recorded unit tests vary.
//  5. Raise `gobuild.LanguageVersion` and the `go` line of `go.mod`, and run `go mod tidy` in the modules that
//     require it.
//  6. Run `make check-full`, which now compiles with the new version. A test then names the
//     pages, the starters and the Dockerfile that still have the old number.
//
// Leave package `internal/text/frozen` as it is.

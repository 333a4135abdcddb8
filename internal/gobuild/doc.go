// Package gobuild builds an ordinary Go package as a WebAssembly module that a cluster can run. docs/go-programs.md
// has the conventions that such a package follows.
//
//	directory ──go list──▶ types and syntax ──▶ New, methods, properties ──▶ main package, Candid interface
//	                              └──▶ refusals and warnings                      │ with package guest
//	                                                         module ◀──go build -overlay
//
// Package gosource holds the types and syntax. Package upgrade finds in them what would fail an upgrade (upgrade.go).
//
// A dependency that lacks something on wasip1 is built from a patched copy (patch.go).
//
// A raft.FSM becomes a program through the adapter of package raftfsm (fsm_load.go, fsm.go). A refusal is
// sought before anything is compiled (fsm_precheck.go), and points to the native judge (fsm_refusal.go).
//
// Open offers the analyzed source to internal/fuzzer/native, which compiles it for the host (package.go).
//
// Inspect finds the raft.FSM of a test's lockstepFSM in the source for the host, with cgo (inspect.go, hostload.go).
//
// # Invariants
//
//   - Nothing is written to the user's module: the generated files exist only in an overlay.
//   - The same source and toolchain give the same bytes, in any directory.
//   - A cached module is the one that a build would give. The analysis runs every time, so its warnings do too.
//   - What cannot be saved or called is a warning. The module itself refuses an upgrade that would lose data.
//   - Every refusal and warning names a file and line, and what to do.
//
// The package runs the go command that is in PATH. It starts no goroutines.
package gobuild

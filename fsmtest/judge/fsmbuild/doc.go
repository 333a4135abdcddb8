// Package fsmbuild builds the test binary in which a raft.FSM is judged natively, and records the entries that the
// user's tests apply.
//
//	gobuild.Inspect ─▶ facts for the judge (facts.go, describe.go) ─▶ fsmprogram.Program
//	       ╰─▶ overlay: copies of package machine, glue (glue.go), probes (overlay.go), taps ─▶ go test -c ─▶ binary
//	                                                    fsmlog.Log ◀── cache ◀── its tests (recording.go) ◀──╯
//
// The overlay is the set of added and edited files that go test -overlay compiles with the user's source. Its glue is
// the generated test that serves the machine to the judge. A tap is a call in Apply that logs each entry for a
// recording. A probe is an inserted call that reports a kind of command, or a block of the code below Apply, which is
// all code that Apply can reach (blocks.go). Only a search has the probes of blocks.
//
// The judge's checks depend on how the server uses raft. Lines that configure or call raft (server.go, option.go) count
// only if their Raft gets the tested machine, and not another service's (owner.go, wrapper.go, flow.go, tree.go).
//
// For the machine of a module, or a discovered one, the module's adapter, a generated file that creates the machine,
// takes the place of the user's test files. The tests are then recorded in a second binary, if at all. The same holds
// for an old version that borrows the lockstepFSM of the new one (old.go).
//
// # Invariants
//
//   - No file of the user's changes, and no line of one moves. The overlay declares no name in the user's packages but
//     the test that serves the machine, the adapter's names, and borrowed names.
//   - The overlay depends only on the source, so an unchanged package gives the same binary, from Go's build cache.
//   - The user's packages are compiled once, unless they have cgo, or the tests cannot be used as they are.
//   - An analysis that fails, or a probe that does not compile, costs a warning, and never the verdict.
//   - A Built keeps no syntax or types, which take gigabytes for a large server.
//
// The package starts goroutines only through package record.
package fsmbuild

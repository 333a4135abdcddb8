// Package fsmbuild builds the test binary in which a raft.FSM is judged natively, and records the entries that the
// user's tests apply.
//
//	gobuild.Inspect ─▶ facts for the judge (facts.go, describe.go) ─▶ fsmprogram.Program
//	       ╰─▶ overlay: copies of package machine, glue (glue.go), probes (overlay.go), taps ─▶ go test -c ─▶ binary
//	                                                    fsmlog.Log ◀── cache ◀── its tests (recording.go) ◀──╯
//
// Probes report the kinds of command, and the blocks of code below Apply (blocks.go). Only a search has the latter.
//
// Lines that configure or call raft (server.go, option.go) count only for the machine that their Raft gets (owner.go,
// flow.go).
//
// For the machine of a module, or a discovered one, the module's adapter takes the place of the user's test files. They
// are then recorded in a second binary, if at all. The same holds for an old version that borrows the lockstepFSM of
// the new one (old.go).
//
// # Invariants
//
//   - No file of the user's changes, and no line of one moves. The overlay declares no name in the user's packages but
//     the test that serves the machine, those of that adapter, and borrowed ones.
//   - The overlay depends only on the source, so an unchanged package gives the same binary, from Go's build cache.
//   - The user's packages are compiled once, unless they have cgo, or the tests cannot be used as they are.
//   - An analysis that fails, or a probe that does not compile, costs a warning, and never the verdict.
//   - A Built keeps no syntax or types, which take gigabytes for a large server.
//
// The package starts goroutines only through package record.
package fsmbuild

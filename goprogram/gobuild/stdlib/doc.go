// Package stdlib edits a mirror of Go's standard library, so that the clock, random numbers and map order in a user's
// test binary can be controlled. The mirror is a second GOROOT, with the edited files and with links to all others. The
// edits only add hooks. For a raft.FSM, package fsmtest/judge/machine/sources supplies the values through them.
//
//	time.Now, Since, Until and Sleep ─────────────────────────────╮
//	math/rand, os.CreateTemp, sync.Map, hash/maphash ─────────────┤
//	range, packages maps and reflect ──▶ internal/runtime/maps ───┼──▶ runtime ──▶ package sources
//	crypto/rand ───────────────────────▶ crypto/internal/sysrand ─╯
//
// Package sources can also replace TempDir in package testing, and the shared generator of math/rand.
//
// While a unit test is recorded, the edited runtime supplies the values itself: see added/runtime_recorded.txt.
//
// edits.go has the changed lines, and the folder added has the new files of each edited package.
//
// # Invariants
//
//   - The edits keep all line numbers and export data. So the direct importers of those packages compile to the same
//     bytes as before, and Go's cache has everything else. Packages that nearly all others import, such as time, sync
//     and os, are never edited.
//   - A binary behaves as usual unless its environment has one of the variables in variables.go.
//   - Either all edits apply, or none. The user's toolchain is never written.
package stdlib

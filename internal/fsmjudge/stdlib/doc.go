// Package stdlib edits a mirror of Go's standard library, so that package sources can control the clock, random numbers
// and map order in a user's test binary.
//
//	time.Now, Since, Until and Sleep ─────────────────────────────╮
//	math/rand, os.CreateTemp, sync.Map, hash/maphash ─────────────┤
//	range, packages maps and reflect ──▶ internal/runtime/maps ───┼──▶ runtime ──▶ package sources
//	crypto/rand ───────────────────────▶ crypto/internal/sysrand ─╯
//
// Package sources can also replace TempDir in package testing, and the shared generator of math/rand. With
// protocol.OtherInitVariable, the runtime varies package initialization, and keeps each sync.Pool empty.
//
// edits.go has the changed lines, and the folder added has a new file for each edited package.
//
// # Invariants
//
//   - The edits keep all line numbers and export data. So the direct importers of those packages compile to the same
//     bytes as before, and Go's cache has everything else. Packages that nearly all others import, such as time, sync
//     and os, are never edited.
//   - A binary behaves as usual unless it is a machine's process, which has protocol.FolderVariable. There the seeds of
//     hash tables are fixed from the start.
//   - Either all edits apply, or none. The user's toolchain is never written.
package stdlib

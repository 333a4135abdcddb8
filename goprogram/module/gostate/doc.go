// Package gostate reads the state of a Go program from its linear memory, by field names. It needs no source, and does
// not run the program: the memory holds Go's own type descriptors.
//
//	module ──ReadProgram──▶ Program ──Open(memory)──▶ State ──Show(path)──▶ Node ──▶ text, JSON
//	                                                    └──Compare(other)──▶ Changes
//
// A value is a type descriptor (types.go) and an address. Its view (view.go) says how it reads: as a leaf, a string, a
// record, a list or a map. Common types of libraries have views of their own (wellknown.go, containers.go, radix.go).
// For people, some values also have a familiar text, such as 1.5 for a decimal (familiar.go). Show and Compare know
// only views.
//
// # Comparisons
//
//   - Compare lists the changed values (compare.go, match.go), and checks that both states share the same objects
//     (sharing.go). A field that a tag renames is one field in both versions (renamed.go).
//   - CompareUpgrade also marks the losses that the new version has declared (declared.go).
//   - CompareTwins compares twins: two instances of a module that have received the same calls (twins.go). Twins have
//     their own rules for time zones (zone.go).
//   - CompareReplies applies the rules for twins to the results of a call (reply.go).
//
// Layout is the internal arrangement of a container, such as the shape of a tree, which may differ between correct
// twins. A difference in layout causes only a warning, and never a violation. Heuristics recognize layout
// (layout.go), so the result lists each such guess (guess.go). A latent difference is a difference in memory that no
// reply or snapshot has shown yet; it is named by its field's declaration and its shape (latent.go).
//
// # Components
//
// A State (state.go) has one component for each job. Each layer uses the layers listed before it:
//
//	memory    reader
//	runtime   runtimeReader, typeReader
//	types     declarationReader, renameTable, shapeClassifier
//	values    containerReader, scalarFormatter
//	views     viewer, libraryViewer, twinViewer, formatter (these call each other, since values nest)
//	items     pathFinder, matcher
//
// # Paths
//
// A path names a value as Go code would, without the receiver, dereferences and type assertions: leases["L"][0].Until.
// A last step [20:] selects the elements, entries or bytes from that position on. Entries are in the order of their
// keys.
//
// # Invariants
//
//   - No wrong value is shown. Go versions that package goversion does not list are refused. Modules carry a
//     sample value, which Open reads first (anchor.go). A map whose entries do not add up to its count is unreadable.
//   - The memory is untrusted. Every address is checked, and Options bound the work and the size of a result. A value
//     that cannot be read says so in its place.
//   - Results are printable text, and depend only on the values: not on addresses, nor on the order of a map.
//   - A value that cannot be compared never counts as equal: Changes.NotCompared names it.
//   - Variables of packages are not part of the state; only CompareVariables reads them. The variables that closures
//     have captured are not shown (closures.go).
//
// The package starts no goroutines. A State is not safe for concurrent use.
//
// # Sources
//
// In each version of Go: internal/abi (type.go, map.go), internal/runtime/maps, internal/sync/hashtriemap.go, and in
// the runtime symtab.go (moduledata), chan.go, time.go and mheap.go (mspan).
package gostate

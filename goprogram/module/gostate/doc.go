// Package gostate reads the state of a Go program from its linear memory, by field names. It needs no source, and does
// not run the program: the memory holds Go's own type descriptors.
//
//	module ──ReadProgram──▶ Program ──Open(memory)──▶ State ──Show(path)──▶ Node ──▶ text, JSON
//	                                                    └──Compare(other)──▶ Changes
//
// A value is a type descriptor (types.go) and an address. Its view (view.go) says how it reads: as a leaf, a text, a
// record, a list or a table. Common types of libraries have views of their own (wellknown.go, containers.go,
// radix.go). For people, some also have a familiar text (familiar.go). Show and Compare know only views.
// A comparison also checks that the two states share the same objects
// (sharing.go), and for an upgrade marks the losses that the program has declared (declared.go). A field that a tag
// renames is one field in both versions (renamed.go).
// CompareTwins tells the elements of containers from their layout (twins.go, layout.go), and lists each such guess
// (guess.go). CompareReplies applies the same rules to the results of a call (reply.go). Twins have their own rules
// for time zones (zone.go), and can name a difference by its declaration and shape (latent.go).
//
// # Components
//
// A State (state.go) has one component for each job. The lower rows use the upper ones:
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
// A last step [20:] selects the elements, entries or bytes from that position on. Entries are in the order of their keys.
//
// # Invariants
//
//   - No wrong value is shown. Go versions that package goversion does not list are refused. Modules carry a
//     sample value, which Open reads first (anchor.go). A map whose entries do not add up to its count is unreadable.
//   - The memory is untrusted. Every address is checked, and Options bound the work and the size of a result. A value
//     that cannot be read says so in its place.
//   - Results are printable text, and depend only on the values: not on addresses, nor on the order of a map.
//   - What cannot be compared is never equal: Changes.NotCompared names it.
//   - Variables of packages are not part of the state; only CompareVariables reads them. Those of closures are not shown (closures.go).
//
// The package starts no goroutines. A State is not safe for concurrent use.
//
// # Sources
//
// In each version of Go: internal/abi (type.go, map.go), internal/runtime/maps, internal/sync/hashtriemap.go, and in the
// runtime symtab.go (moduledata), chan.go, time.go and mheap.go (mspan).
package gostate

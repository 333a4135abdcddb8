// Package image copies the state of a raft.FSM by reflection, and lists the paths at which two copies differ.
//
//	a machine or a reply ──walk.go──▶ fields ──normalize.go──▶ no layout ──cycles.go──▶ Image
//	Image ──Encode, Decode──▶ another process ──Distinct──▶ paths, with the value on each side
//
// A Rule says which values count. It follows package gostate, which compares twins under WebAssembly. Package fsmtest
// reads machines in the test's own process, and lists paths with Differences. So the package must build without cgo, on
// macOS and Windows too.
//
// Layout is the internal arrangement of a container, such as the shape of a tree or the order within a heap. It differs
// between correct machines, so heuristics recognize it (shape.go), and images omit it. A value is local if it belongs
// to one process, as a logger or a connection does, and marked if the user has declared it local (marked.go). Images
// omit both, and a Survey lists them.
//
// A known store, or database, is read by its rows, and Rule reads it through the machine's open transactions. The
// module storetest tests each reader against its library.
//
// # Invariants
//
//   - An image has no addresses, capacities or map order, so equal states have equal images, in every process.
//   - Reading a machine does not change its state.
//   - The package imports only the standard library and package library. Users' test binaries get a copy.
//
// A walk holds the mutexes of the structs that it has entered. Its only goroutines connect to SQLite.
package image

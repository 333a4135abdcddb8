// Package memstore makes the Wasm linear memories of one replica transactional. It tracks each message's dirty pages,
// commits or rolls them back, and keeps every version that is still in use.
//
// It knows nothing of Wasm engines and nothing of Raft. A Wasm engine reserves an address range. Memstore fills the
// range and tracks writes to it. After a message, memstore makes a new immutable Version or puts the old bytes back.
//
//	 checkpoint files          Store: immutable 4 KiB pages, named by handle          Memory: one live linear memory
//	+----------------+        +---------------------------------------------+        +---------------------------+
//	| page area      |--map-->| arena [slot][slot][slot] ...  hash, gen     |--lay-->| base                      |
//	+----------------+        +---------------------------------------------+        |  guest reads and writes   |
//	                                 ^ copy each dirty page once                     |  tracker: what was written|
//	                                 |                                               +---------------------------+
//	                          Version{Size, Pages: page index -> handle} <---Commit---- compare by bytes
//
// # A message
//
// Begin arms tracking. The guest runs. The tracker reports candidates: pages that may be dirty. Commit compares them by
// bytes with the old version, copies the dirty pages into the Store and returns the new Version. Rollback puts the old
// bytes back. Begin and Commit may also enclose several messages. If a message traps, the caller rolls back to Begin
// and runs the earlier messages again. Execution is deterministic, so they end as before.
//
// # Invariants
//
//  1. The choice of tracker shows only in Stats. A new Version depends only on the old version and on the bytes in the
//     memory.
//  2. An absent page and an all-zero page are equivalent. The Store never creates a handle for an all-zero page.
//  3. A page behind a handle never changes while the handle lives. A handle is never reused: its upper half is the
//     generation of its slot. Every access checks the generation, so a stale handle panics instead of reading other
//     bytes.
//  4. A replaced handle is freed only after every Pin from before the replacement is released.
//  5. A tracker may report too many pages, never too few. The conformance suite compares each tracker with a flat
//     model. Trackers with injected bugs test the suite.
//  6. A page of a checkpoint file is checked against its hash before anything derived from its bytes leaves this
//     package (verify.go). At the end of a message, the page tables show which pages the guest may have read. Under
//     memory pressure the kernel may evict a page before then. That page is missed until the whole file is verified.
//     A mapped file can change later, so Commit verifies a page again when it replaces it, and so do Memory.Audit and
//     Store.Scrub (reverify.go). A page that is only read is not verified again. The truncation of a mapped file undoes
//     a memory's writes, so every Commit and Rollback checks for that (canary.go).
//  7. A tracker that hits a host limit is replaced (fallback.go), and no dirty page is lost. A Memory becomes unusable
//     only if its contents are lost. It then returns no more versions.
//
// # Address space
//
// The arena consists of zones of 256 GiB of address space. A Store begins with one and adds more as it needs them
// (arena.go). The 32 bits of a slot number bound it to 16 TiB.
//
// # Audit
//
// Memory.Audit checks invariant 5 at run time: between messages the live bytes must be the version's (audit.go). Each
// tracker lets the audit read the memory without disturbing tracking or growing resident memory (inspect.go).
//
// # Trackers
//
// See Tracker. Trackers differ in cost and in the kernel features that they need. MemoryConfig takes a Tracking, which
// creates the Mechanism that tracks one memory. A Tracker is the Tracking for a built-in mechanism; another package can
// supply a Tracking that wraps one. Protect, naive, prefetch and wholepage need a signal handler in C (handler.c).
// They install this handler on top of the engine's. The handler takes no lock, serves only addresses of registered
// memories, and passes other signals on. With these four trackers, and so with TrackerAuto, never pass an address in the
// memory to a system call: the kernel returns EFAULT and raises no signal. Go and guest code may touch any page, on one
// thread at a time.
//
// Three other mechanisms are not used. A userfaultfd handler thread costs a wake-up on another processor for each
// fault. Soft-dirty bits are absent from many kernels. A write barrier in the module would be somewhat faster than
// adaptive, but makes the code larger and slower to compile, and loses writes unless every host function marks its
// pages too.
//
// Adaptive has a SIGTRAP handler (prefault.c) for its own perf events only. The handler runs on the guest's thread. If
// the guest fills a cold (not yet write-protected) memory in order, the handler prefaults huge pages. If it writes many
// pages of one 2 MiB chunk of an armed memory, the handler also removes the chunk's protection, and all its pages
// become candidates. Without perf events (kernel.perf_event_paranoid above 2, seccomp) this is off. A thread's perf
// events end with the thread (thread.c). Simulations have no perf events. With StoreConfig.TrackerPages they still reach
// these paths, with faults that are derived from the page tables (adaptive_derive.go).
//
// Once a memory has been used enough, adaptive arms (write-protects) it. For each first write to a page, a worker
// goroutine of the Store then "copies in" 64 other pages: it triggers their copy-on-write in advance and arms them
// again, so that a later write is faster. Their bytes do not change. The worker runs between messages and begins near
// the first writes (copyin.go). A message that arrives meanwhile waits until the current 64 pages are copied, about 100
// us. The worker pauses while any memory of the Store runs a message, or a checkpoint file is being verified. Queries,
// memories that are only read, and memories under 1 MiB get no copy-in. The copies take at most 512 MiB per memory
// (CopyInConfig), and per process an eighth of GOMEMLIMIT, or else of the host's or the cgroup's memory. Detach frees
// them.
//
// Candidates are compared in batches (compare_unsafe.go). A first pass compares one 64-byte line of each page: the line
// of its last difference or of its fault. Pages that are equal there are then compared in full. Package
// internal/pagecmp implements the full comparison. Dirty pages are inserted into the trie one by one, or merged with
// pagetrie.Union if they form long runs (merge.go).
//
// History is linear: at most one of the memories attached to a version commits. Others are queries
// (MemoryConfig.Query). After Store.Branch the versions may form a tree, and Store.Collect frees pages instead of Pins.
// Memory.Shrink returns to a smaller version (shrink.go).
// An old version can also be kept indefinitely without a Pin: see Shared.
//
// # Without cgo
//
// A build without cgo has the Store, its versions and checkpoint files. Pages lie in the Go heap, and files are read
// instead of mapped (nocgo.go). There are no live memories, so no guest runs. This build serves simulations of a
// cluster without C.
//
// # Goroutines
//
// A Store has at most two background goroutines. A commit starts the first, which prefaults the next slabs (2 MiB parts
// of the arena) and then ends (warm.go). Close waits for it. The second is the copy-in worker (copyin.go). It ends when
// no memory has pages to copy in, at the latest after the last Detach. A Memory's lock is held during every message and
// call; the worker takes the lock in between.
//
// Commit, Rollback and Store.HashAll use short-lived workers for large sets, and wait for the workers that have begun.
// A worker that starts too late ends at once and touches nothing. One goroutine at a time may use a Memory. The
// adaptive tracker locks the calling goroutine to its thread from Begin to Commit or Rollback. The guest must run on
// that thread. Hashes of many pages are computed on all processors, up to 16 at a time on each (HashValues).
//
// # Race detector
//
// go test -race runs the whole package. Add -short, because the detector makes signals slow. The detector checks only
// the bookkeeping: the arena and linear memories are not Go memory.
//
// # Sources
//
// mprotect(2), sigaction(2), userfaultfd(2), ioctl_userfaultfd(2), PAGEMAP_SCAN
// (Documentation/admin-guide/mm/pagemap.rst), perf_event_open(2), getrusage(2). The algorithms of naive, prefetch and
// wholepage follow the Internet Computer's replica as published; see docs/internals/memory-tracking.md.
package memstore

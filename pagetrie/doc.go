// Package pagetrie is a persistent, mergeable, Merkle-hashed map from uint64 to small handles. Every version of a
// memory uses such a map from page index to page.
//
// It is the big-endian Patricia trie of Okasaki & Gill, "Fast Mergeable Integer Maps" (1998), with their vocabulary
// (prefix, branching, join, merge), and these changes:
//
//   - a branch splits on 5 bits of the key instead of one, so it has 32 slots, and keeps only its non-empty children;
//   - a block of 32 adjacent keys with at least 16 present is one leaf, an array of values indexed by slot;
//   - a subtree of at most 29 entries without such a block is one bucket, a sorted array;
//   - each node has an edit token, so that the [Builder] or [Union] that created it may change it in place;
//   - nodes cache a hash per group of 8 slots, and branches their children's hashes; a copy inherits the caches.
//
// A memory with pages 0 to 95 and 200:
//
//	branch 0x0 shift 5, 97 entries
//	   0: leaf 0x0 0-31
//	   1: leaf 0x20 0-31
//	   2: leaf 0x40 0-31
//	   6: bucket 0xc8=1200
//
// # Invariants
//
// The shape is a function of the contents: [FromSorted] defines it, and FORMAT.md describes it. So equal maps have
// equal roots, and operations can compare shared subtrees by pointer. [Map.Check] verifies the whole structure.
//
// A node never changes once it is part of a [Map], except for its cached hashes. Values are handles without pointers.
// The garbage collector skips buckets and scans one word of a leaf.
//
// By convention, a page of zeros is never inserted: an absent key stands for it.
//
// # Hash
//
// The root is SHA-256 over the shape, see FORMAT.md. It is computed on demand, and only for nodes that are new since
// the last time. A changed entry costs two SHA-256 computations per level: one over the at most 8 hashes of its group
// of slots, and one over the node's at most 4 group hashes. Independent nodes are hashed together, so their cache
// misses overlap. Package sha256x2 hashes up to sixteen inputs at once. [DiffRemotes] compares two
// remote maps, with one round trip per level. [RemoteDiff] compares a remote map with a local map. [Map.Prove] makes
// proofs of presence and absence. Remote data must have both the right digests and the canonical shape.
//
// # Stored maps
//
// A map can be loaded from a file on demand ([Stored]). A branch that is not in memory is known by prefix, number of
// entries and digest. It is read from a [Source] when a key below it is needed. The branch is then rebuilt, and used
// only if it matches the digest. Otherwise the operation panics with *[Unreadable], so callers defer [CatchUnreadable].
//
// # Goroutines
//
// The package starts none. Any number of goroutines may use a Map at once, but only one may use a Builder.
package pagetrie

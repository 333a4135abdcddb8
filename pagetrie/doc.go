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
// A B-tree would not do, since its shape, and so its root, depends on its history. It can be faster for a union with
// scattered keys, which copies nearly every node. A binary trie takes 96 bytes an entry instead of 9 to 28, and
// branches of 64 would copy twice as much for each change. The command in bench/ compares the trie with other maps.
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
// The shape is a function of the contents: [FromSorted] defines it, and a section below describes it. So equal maps
// have equal roots, and operations can compare shared subtrees by pointer. [Map.Check] verifies the whole structure.
//
// A node never changes once it is part of a [Map], except for its cached hashes. Values are handles without pointers.
// The garbage collector skips buckets and scans one word of a leaf.
//
// By convention, a page of zeros is never inserted: an absent key stands for it.
//
// # Hash
//
// The root is SHA-256 over the shape, as defined below. It is computed on demand, and only for nodes that are new since
// the last time. A changed entry costs two SHA-256 computations per level: one over the at most 8 hashes of its group
// of slots, and one over the node's at most 4 group hashes. Independent nodes are hashed together, so their cache
// misses overlap. Package sha256x2 hashes up to sixteen inputs at once. [DiffRemotes] compares two remote maps, with
// one round trip per level. Remote data must have both the right digests and the canonical shape.
//
// # Shape
//
// This section and the next are enough to compute a root elsewhere. TestFormat is such a computation, and
// testdata/roots has roots to compare with. Slots and bits are numbered from 0, the lowest.
//
// A block is 32 adjacent keys, the first a multiple of 32. A set of entries is light if it has at most 29 entries, and
// no block has 16 or more of them. The node of a set of entries that is not empty is:
//
//  1. a bucket, if the set is light: the entries, ascending by key;
//  2. otherwise a leaf, if all keys are in one block: slot key mod 32 has the value;
//  3. otherwise a branch. Its shift is the least multiple of 5 such that all keys agree in the bits from shift + 5 up.
//     Its base is one of the keys with the bits below shift + 5 cleared. The slot of a key is (key >> shift) mod 32; at
//     shift 60 there are 16 slots.
//
// A branch gets its children by dividing the run of all 32 slots. A run without entries gives nothing. A run of one
// slot, or one whose entries are light, gives one child, the node of those entries. Any other run is divided into its
// lower and its upper half. A child starts at the slot of its lowest key.
//
// # Messages
//
// Each digest is SHA-256 of a message that begins with the four bytes LPT1, and a byte for its kind. Integers are
// unsigned and big-endian, and lists are in ascending order. A value counts by its 32-byte hash, which the map's user
// gives. Lengths are in bytes:
//
//	map (the root)     00, number of entries (8), digest of the topmost node (32; nothing without entries)
//	bucket             01, number of entries (1), then for each entry its key (8) and value hash (32)
//	leaf               02, first key of the block (8), slots present (4, bit i for slot i),
//	                   digest of each group with a slot present (32)
//	branch             03, base (8), shift (1), slots at which children start (4),
//	                   digest of each group with such a slot (32)
//	group of a leaf    04, slots present (1), value hash of each (32)
//	group of a branch  05, slots at which children start (1), digest of each child (32)
//
// Group g, from 0 to 3, has the slots 8g to 8g + 7, as bits 0 to 7. No message is a prefix of another of its kind,
// since each part's length follows from the parts before it.
//
// So the root covers every key, every value hash and the number of entries, each at a fixed place. Two maps with
// different entries have different roots, unless SHA-256 or the hash of values collides. The root covers the shape too.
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

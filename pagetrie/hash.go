package pagetrie

import (
	"encoding/hex"
	"fmt"
)

// Hash is a SHA-256 digest: of a value, of a node or of a whole map.
type Hash [32]byte

// String returns the 64 lower-case hexadecimal digits of h.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// ParseHash is the inverse of [Hash.String]. It accepts upper case as well.
func ParseHash(s string) (Hash, error) {
	var h Hash
	if len(s) != 2*len(h) {
		return Hash{}, fmt.Errorf("parse hash: %d characters, want %d", len(s), 2*len(h))
	}
	if _, err := hex.Decode(h[:], []byte(s)); err != nil {
		return Hash{}, fmt.Errorf("parse hash: %w", err)
	}
	return h, nil
}

// Value is an opaque handle chosen by the user of the map. The contents behind a handle must never change. Handles hold
// no pointers, so the garbage collector does not scan them.
type Value uint64

// Hasher hashes the contents behind a handle.
type Hasher interface {
	// HashValue returns the hash of the contents behind v. Equal contents must have equal hashes. It is called
	// concurrently and repeatedly for one handle, so it should cache its results.
	HashValue(v Value) Hash
}

// BatchHasher is a [Hasher] that hashes many values in one call. This lets it overlap cache misses and compute several
// hashes at a time.
type BatchHasher interface {
	Hasher
	// HashValues puts the hash of values[i] into hashes[i], for all i. It keeps neither slice.
	HashValues(values []Value, hashes []Hash)
}

// Entry is one key and its value.
type Entry struct {
	Key   uint64
	Value Value
}

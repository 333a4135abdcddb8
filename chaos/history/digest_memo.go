package history

import (
	"bytes"
	"slices"
	"sync"
)

// largeInput is the size in bytes from which DigestOfParts remembers its inputs.
const largeInput = 64 << 10

// recentDigests remembers the last large inputs of DigestOfParts. In a simulation, every replica reports the log entry
// that installs a module, and comparing its megabytes is much faster than hashing them again.
var recentDigests digestMemo

// digestMemo caches the digests of two inputs. It is safe for concurrent use.
type digestMemo struct {
	mu      sync.Mutex
	entries [2]memoEntry // the newest comes first
}

type memoEntry struct {
	text   []byte // a private copy: kind, a and b
	digest Digest
}

// digestOf returns DigestOfParts(kind, a, b).
func (m *digestMemo) digestOf(kind byte, a, b []byte) Digest {
	m.mu.Lock()
	entries := m.entries
	m.mu.Unlock()
	for _, e := range entries {
		if e.matches(kind, a, b) {
			return e.digest
		}
	}

	text := slices.Concat([]byte{kind}, a, b)
	digest := DigestOf(text)

	m.mu.Lock()
	defer m.mu.Unlock()
	m.entries[1] = m.entries[0]
	m.entries[0] = memoEntry{text: text, digest: digest}
	return digest
}

func (e memoEntry) matches(kind byte, a, b []byte) bool {
	if len(e.text) != 1+len(a)+len(b) || e.text[0] != kind {
		return false
	}
	rest := e.text[1:]
	return bytes.Equal(rest[:len(a)], a) && bytes.Equal(rest[len(a):], b)
}

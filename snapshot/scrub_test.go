package snapshot

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// denseCheckpoint writes a checkpoint of one memory without zero pages, and opens it lazily.
func denseCheckpoint(t *testing.T, pages uint64) *Checkpoint {
	t.Helper()
	m := newModel()
	for page := range pages {
		m.memory("dense", pages).set(page, page+1)
	}

	s := openTestStore(t, Config{})
	c, err := OpenDirLazily(join(s.config.Dir, write(t, s, 10, m)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// overwrite changes a checkpoint's file in place, and returns the bytes that were there.
func overwrite(t *testing.T, path string, offset int64, b []byte) []byte {
	t.Helper()
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}

	old := make([]byte, len(b))
	_, readErr := f.ReadAt(old, offset)
	_, writeErr := f.WriteAt(b, offset)
	if err := errors.Join(readErr, writeErr, f.Close()); err != nil {
		t.Fatal(err)
	}
	return old
}

func neverStop() bool { return false }

// The file has a full batch and a partial one, which ends in a partial group of hashes.
func TestProveChecksEveryPage(t *testing.T) {
	memory := denseCheckpoint(t, batchPages+checkGroup+3).Memories[0]
	layer := memory.Layers[0]
	for position := range layer.Len() {
		at := layer.offset(position)
		old := overwrite(t, layer.path, at, []byte("corrupt"))
		err := memory.Prove(layer, testHashing(), neverStop)
		if found, ok := errors.AsType[*Damage](err); !ok || found.Offset != at {
			t.Fatalf("page %d: got %v, want corruption at offset %d", position, err, at)
		}
		overwrite(t, layer.path, at, old)
	}

	if err := memory.Prove(layer, testHashing(), neverStop); err != nil {
		t.Errorf("the valid file: %v", err)
	}
}

// A page and its hash are both replaced, so only the digest in the manifest shows that the file has changed.
func TestProveChecksTheDigest(t *testing.T) {
	memory := denseCheckpoint(t, 16).Memories[0]
	layer := memory.Layers[0]
	page := []byte(strings.Repeat("x", PageSize))
	hash := testHashing().Page(page)
	overwrite(t, layer.path, layer.offset(layer.Len()-1), page)
	overwrite(t, layer.path, int64(layer.Entry.Length)-footerBytes-hashBytes, hash[:])

	err := memory.Prove(layer, testHashing(), neverStop)
	if !IsDamage(err) || !strings.Contains(err.Error(), "SHA-256 of the page index") {
		t.Errorf("got %v, want a wrong digest", err)
	}
}

// All checksums are valid, but the manifest has a root that the memory's pages do not have.
func TestVerifyChecksTheMemoryRoot(t *testing.T) {
	c := denseCheckpoint(t, 16)
	c.Manifest.Memories[0].Root[0] ^= 1
	overwrite(t, join(c.Dir, manifestName), 0, c.Manifest.encode())

	_, err := Verify(c.Dir, testHashing())
	if !IsDamage(err) || !strings.Contains(err.Error(), `memory "dense": its pages have root`) {
		t.Errorf("got %v, want a wrong root", err)
	}
}

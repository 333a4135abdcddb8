package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

const (
	streamMagic     = "LSSTREAM"
	streamHeadBytes = 16
	// batchPages is how many pages are read, hashed or sent at a time: 1 MiB.
	batchPages = 256
)

// Reader streams a checkpoint to a peer. It flattens each memory's layers into one file and verifies each page.
// FromReader returns the underlying checkpoint. A Reader is not safe for concurrent use.
type Reader struct {
	checkpoint *Checkpoint
	store      *Store
	size       int64
	stream     io.Reader // created by the first Read
	taken      bool
	closed     bool
}

// FromReader returns the checkpoint behind a reader from Store.Open, even if raft has wrapped it. It reads nothing. The
// caller must close the checkpoint, and the reader yields no more bytes.
func FromReader(r io.ReadCloser) (*Checkpoint, error) {
	for {
		switch v := r.(type) {
		case *Reader:
			if v.taken || v.closed {
				return nil, fmt.Errorf("checkpoint %s: the reader is closed or its checkpoint was taken before", v.checkpoint.ID)
			}
			v.taken = true
			return v.checkpoint, nil
		case raft.ReadCloserWrapper:
			r = v.WrappedReadCloser()
		default:
			return nil, ErrForeignReader
		}
	}
}

// Manifest returns the checkpoint's manifest. It reads nothing. The caller must not modify its slices.
func (r *Reader) Manifest() Manifest { return r.checkpoint.Manifest }

// Checkpoint returns the checkpoint without taking it, unlike FromReader. The caller must not close it.
func (r *Reader) Checkpoint() *Checkpoint { return r.checkpoint }

// Read implements io.Reader. If it finds corruption, it quarantines the checkpoint.
func (r *Reader) Read(p []byte) (int, error) {
	if r.closed || r.taken {
		return 0, errors.New("read checkpoint: the reader is closed")
	}
	if r.stream == nil {
		if err := errors.Join(r.checkpoint.load(), r.checkpoint.scrubTrees()); err != nil {
			return 0, r.store.blame(r.checkpoint.ID, err)
		}
		stream, size := r.checkpoint.newStream(r.store.config.Hashing)
		if size != r.size {
			panic(fmt.Sprintf("snapshot: stream of %s has %d bytes, announced were %d", r.checkpoint.ID, size, r.size))
		}
		r.stream = stream
	}
	n, err := r.stream.Read(p)
	if err != nil && err != io.EOF {
		err = r.store.blame(r.checkpoint.ID, err)
	}
	return n, err
}

// Close implements io.Closer. A checkpoint taken by FromReader stays open.
func (r *Reader) Close() error {
	if r.closed || r.taken {
		r.closed = true
		return nil
	}
	r.closed = true
	return r.checkpoint.Close()
}

// streamBytes returns the length of the checkpoint's stream. The cost is proportional to the number of page ranges.
func (c *Checkpoint) streamBytes() int64 {
	flat := c.flatManifest(func(m *MemoryFile) FileEntry { return FileEntry{} })
	total := uint64(streamHeadBytes+len(flat.encode())) + c.TableBytes
	for _, m := range c.Memories {
		total += flatBytes(m.extents)
	}
	return int64(total)
}

// flatManifest returns a manifest for the same state with one page file per non-empty memory, as in a stream. entry
// supplies the description of each file.
func (c *Checkpoint) flatManifest(entry func(*MemoryFile) FileEntry) *Manifest {
	flat := c.Manifest
	flat.Memories = nil // without tree files, which the receiver rebuilds
	for _, m := range c.Memories {
		e := MemoryEntry{Name: m.Name, Size: m.Size, Root: m.Root}
		if len(m.extents) > 0 {
			e.Layers = []FileEntry{entry(m)}
		}
		flat.Memories = append(flat.Memories, e)
	}
	return &flat
}

// newStream returns the checkpoint's stream and its length.
func (c *Checkpoint) newStream(h Hashing) (io.Reader, int64) {
	var indexes [][]byte
	flat := c.flatManifest(func(m *MemoryFile) FileEntry {
		x := m.flatIndex()
		b := x.encode()
		indexes = append(indexes, b)
		return x.entry(b, c.Index)
	})
	manifest := flat.encode()
	head := append(make([]byte, 0, streamHeadBytes), streamMagic...)
	head = binary.LittleEndian.AppendUint32(head, streamVersion)
	head = binary.LittleEndian.AppendUint32(head, uint32(len(manifest)))
	parts := []io.Reader{bytes.NewReader(head), bytes.NewReader(manifest), bytes.NewReader(c.Table)}
	total := int64(len(head) + len(manifest) + len(c.Table))
	for i, m := range c.withPages() {
		parts = append(parts, bytes.NewReader(indexes[i]), &pagesReader{memory: m, hash: h, left: m.extents})
		total += int64(flatBytes(m.extents))
	}
	return io.MultiReader(parts...), total
}

// withPages returns the memories that have pages.
func (c *Checkpoint) withPages() []*MemoryFile {
	var some []*MemoryFile
	for _, m := range c.Memories {
		if len(m.extents) > 0 {
			some = append(some, m)
		}
	}
	return some
}

// flatIndex returns the index of a single file that stores exactly the memory's pages.
func (m *MemoryFile) flatIndex() *pageIndex {
	pages, ranges := flatSize(m.extents)
	x := &pageIndex{pages: pages, hashes: make([]byte, 0, pages*hashBytes), ranges: make([]pageRange, 0, ranges)}
	var position uint64
	for i, e := range m.extents {
		if i > 0 && e.first == x.ranges[len(x.ranges)-1].end() {
			x.ranges[len(x.ranges)-1].count += e.count
		} else {
			x.ranges = append(x.ranges, pageRange{first: e.first, count: e.count, position: position})
		}
		position += e.count
		layer := m.Layers[e.layer].index.hashes
		x.hashes = append(x.hashes, layer[e.position*hashBytes:(e.position+e.count)*hashBytes]...)
	}
	return x
}

// pagesReader yields a memory's pages one after the other, verified.
type pagesReader struct {
	memory *MemoryFile
	hash   Hashing
	left   []extent // the extents that are not fully read yet
	next   uint64   // offset of the next page in left[0]
	buf    []byte   // verified bytes that Read has not returned yet
	space  *pageBatch
}

func (r *pagesReader) Read(p []byte) (int, error) {
	if len(r.buf) == 0 {
		if len(r.left) == 0 {
			return 0, io.EOF
		}
		if len(p) >= batchPages*PageSize { // room for a batch: no copy is needed
			return r.read(p)
		}
		if r.space == nil {
			r.space = takeBatch()
		}
		n, err := r.read(r.space[:])
		if err != nil {
			return 0, err
		}
		r.buf = r.space[:n]
	}
	n := copy(p, r.buf)
	r.buf = r.buf[n:]
	if len(r.buf) == 0 {
		r.space.release()
		r.space = nil
	}
	return n, nil
}

// read reads and verifies up to one batch of pages that are contiguous in one layer.
func (r *pagesReader) read(to []byte) (int, error) {
	e := r.left[0]
	n := min(e.count-r.next, batchPages)
	layer := r.memory.Layers[e.layer]
	buf := to[:n*PageSize]
	if err := layer.readVerified(e.position+r.next, buf, r.hash); err != nil {
		return 0, err
	}
	if r.next += n; r.next == e.count {
		r.left, r.next = r.left[1:], 0
	}
	return len(buf), nil
}

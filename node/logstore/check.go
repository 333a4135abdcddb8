package logstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/lockstep-raft/lockstep/node/internal/wal"
)

// This file checks a Raft log file for corruption before it is opened.
//
// A replica's log, term and vote are in one file, either in the format of package node/internal/wal, which
// checks its own files, or in bbolt's (raft-boltdb). bbolt trusts its pages: a corrupt page causes a panic, a memory
// fault or a missing entry. When the file is opened for writing, the panic is on bbolt's own goroutine. Check therefore
// parses the file itself and validates every page:
//
//	page 0, 1   meta: the root, the size in pages, a checksum; the newer one counts
//	page 2...   free, or of the tree:  root ─► bucket logs ─► entries by index (8 bytes, big endian)
//	                                        └► bucket conf ─► term, vote
//
// # Guarantees for a bbolt file that passes
//
//   - Both meta pages are valid. (bbolt would fall back to the other one and lose the newest write: an entry or a vote
//     that other replicas rely on.)
//   - Every page of the tree is inside the file, has the right page number, is a branch or a leaf, and is used once.
//   - Every key and value lies inside its page; keys ascend, within the bounds set by the parent branches.
//   - Entries' keys are indexes without a gap.
//
// The contents of entries, the term and the vote are not checked: they have their own checksums (raftguard.CheckedLog,
// raftguard.StrictStable).
//
// # Sources
//
// The file format is bbolt's, version 2 (go.etcd.io/bbolt 1.5, internal/common). Check requires
// at least as much of a tree as bbolt does when it looks for free pages.

// DamageError describes corruption in a log file.
type DamageError struct {
	Path string
	// Page is the number of the page where the corruption was found.
	Page   uint64
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("log file %s is corrupt: page %d %s", e.Path, e.Page, e.Reason)
}

// entriesBucket is the bucket in which raft-boltdb stores log entries, and indexBytes the length of their keys.
const (
	entriesBucket = "logs"
	indexBytes    = 8
)

// valuesBucket is the bucket in which raft-boltdb stores the term and the vote.
const valuesBucket = "conf"

// Check verifies every page of the log file that is needed to reach its entries. It returns a *DamageError for
// corruption; other errors are I/O errors. The file must not be written concurrently. Check takes as long as reading
// the file, and needs memory for the largest entry.
func Check(path string) error { return CheckedEntries(path, nil) }

// CheckSalvageable is like Check, but accepts a bbolt file in which one of the two meta pages is corrupt. bbolt opens
// such a file using the other meta page, and may then lose the newest write.
func CheckSalvageable(path string) error { return checkFile(path, boltChecker{salvage: true}) }

// CheckedEntries is like Check, but also passes the index and stored bytes of every entry to the callback. It stops at
// the callback's first error.
func CheckedEntries(path string, each func(index uint64, stored []byte) error) error {
	return checkFile(path, boltChecker{each: each})
}

func checkFile(path string, c boltChecker) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	if wal.Is(file) {
		err = checkWAL(path, c.each)
	} else {
		c.file, c.size = file, uint64(info.Size())
		err = c.check()
	}
	if corruption, ok := errors.AsType[*DamageError](err); ok {
		corruption.Path = path
		return corruption
	}
	if err != nil {
		return fmt.Errorf("read log file %s: %w", path, err)
	}
	return nil
}

// boltChecker walks one file.
type boltChecker struct {
	file     io.ReaderAt
	size     uint64
	pageSize uint64
	salvage  bool   // one valid meta page is enough
	used     []bool // whether each page is accounted for, up to the number of pages in the meta page
	buckets  int    // how many of entriesBucket and valuesBucket were found
	// entries is true while walking the entries bucket; last is the previous entry's index.
	entries bool
	last    uint64
	each    func(index uint64, stored []byte) error
}

func bad(page uint64, format string, args ...any) error {
	return &DamageError{Page: page, Reason: fmt.Sprintf(format, args...)}
}

func (c *boltChecker) check() error {
	m, err := c.readMeta()
	if err != nil {
		return err
	}
	c.pageSize, c.used = uint64(m.pageSize), make([]bool, m.pages)
	c.used[0], c.used[1] = true, true
	if m.freelist != noFreelist {
		if err := c.freelist(m.freelist); err != nil {
			return err
		}
	}
	if err := c.tree(m.root, keySpan{}, true); err != nil {
		return err
	}
	// raft-boltdb panics on a missing bucket if the file is read-only, and otherwise creates an empty one.
	if c.buckets != 2 {
		return bad(m.root, "lacks bucket %q or %q", entriesBucket, valuesBucket)
	}
	return nil
}

// page reads a page and its overflow pages, and checks that no other part of the tree uses them.
func (c *boltChecker) page(id uint64) (boltPage, error) {
	if id >= uint64(len(c.used)) {
		return nil, bad(id, "is beyond the file's %d pages", len(c.used))
	}
	head := make(boltPage, pageHeader)
	if _, err := c.file.ReadAt(head, int64(id*c.pageSize)); err != nil {
		return nil, err
	}
	count := uint64(head.overflow()) + 1
	if head.id() != id {
		return nil, bad(id, "says that it is page %d", head.id())
	}
	if count > uint64(len(c.used))-id {
		return nil, bad(id, "and its %d more reach beyond the file's %d pages", count-1, len(c.used))
	}
	for i := id; i < id+count; i++ {
		if c.used[i] {
			return nil, bad(i, "is used twice")
		}
		c.used[i] = true
	}
	p := make(boltPage, count*c.pageSize)
	_, err := c.file.ReadAt(p, int64(id*c.pageSize))
	return p, err
}

// freelist checks the list of free pages and marks them, so that the tree may not use them.
func (c *boltChecker) freelist(id uint64) error {
	p, err := c.page(id)
	if err != nil {
		return err
	}
	if p.flags() != freelistPage {
		return bad(id, "is not a list of free pages (type %#x)", p.flags())
	}
	free, err := p.numbers()
	if err != nil {
		return bad(id, "%v", err)
	}
	for _, n := range free {
		if n >= uint64(len(c.used)) || c.used[n] {
			return bad(id, "says that page %d is free", n)
		}
		c.used[n] = true
	}
	return nil
}

// keySpan is the key range [min, max) of a page. A nil bound means unbounded.
type keySpan struct{ min, max []byte }

// tree checks a page and its descendants. top is true in the root bucket, which holds the other buckets.
func (c *boltChecker) tree(id uint64, within keySpan, top bool) error {
	p, err := c.page(id)
	if err != nil {
		return err
	}
	switch p.flags() {
	case branchPage:
		return c.branch(id, p, within, top)
	case leafPage:
		return c.leaf(id, p, within, top)
	}
	return bad(id, "is neither branch nor leaf (type %#x)", p.flags())
}

func (c *boltChecker) branch(id uint64, p boltPage, within keySpan, top bool) error {
	children, err := p.branches()
	if err != nil {
		return bad(id, "%v", err)
	}
	if len(children) == 0 {
		return bad(id, "is a branch without children")
	}
	for i, e := range children {
		below := keySpan{e.key, within.max}
		if i+1 < len(children) {
			below.max = children[i+1].key
		}
		if !within.holds(e.key) || i > 0 && bytes.Compare(children[i-1].key, e.key) >= 0 {
			return bad(id, "has key %x out of order", e.key)
		}
		if err := c.tree(e.child, below, top); err != nil {
			return err
		}
	}
	return nil
}

func (c *boltChecker) leaf(id uint64, p boltPage, within keySpan, top bool) error {
	elements, err := p.leaves()
	if err != nil {
		return bad(id, "%v", err)
	}
	for i, e := range elements {
		if !within.holds(e.key) || i > 0 && bytes.Compare(elements[i-1].key, e.key) >= 0 {
			return bad(id, "has key %x out of order", e.key)
		}
		if e.bucket != top {
			return bad(id, "has at %x what belongs elsewhere", e.key)
		}
		if top {
			err = c.bucket(id, string(e.key), e.value)
		} else if c.entries {
			err = c.entry(id, e.key, e.value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s keySpan) holds(key []byte) bool {
	return bytes.Compare(s.min, key) <= 0 && (s.max == nil || bytes.Compare(key, s.max) < 0)
}

// bucket checks a bucket, given its value in the parent: a root page number or, for a small bucket, an inline page.
func (c *boltChecker) bucket(id uint64, name string, value []byte) error {
	if len(value) < bucketHeader {
		return bad(id, "has a bucket of %d bytes", len(value))
	}
	if name == entriesBucket || name == valuesBucket {
		c.buckets++
	}
	c.entries, c.last = name == entriesBucket, 0
	defer func() { c.entries = false }()
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return c.tree(root, keySpan{}, false)
	}
	inside := boltPage(value[bucketHeader:])
	if len(inside) < pageHeader || inside.flags() != leafPage {
		return bad(id, "has a small bucket that is not a leaf")
	}
	return c.leaf(id, inside, keySpan{}, false)
}

// entry checks that a log entry's index is one above the previous entry's, and passes the entry to c.each if set.
func (c *boltChecker) entry(id uint64, key, stored []byte) error {
	if len(key) != indexBytes {
		return bad(id, "has an entry with a key of %d bytes", len(key))
	}
	index := binary.BigEndian.Uint64(key)
	if c.last != 0 && index != c.last+1 {
		return bad(id, "has entry %d after entry %d", index, c.last)
	}
	c.last = index
	if c.each == nil {
		return nil
	}
	return c.each(index, stored)
}

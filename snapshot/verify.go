package snapshot

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/pagetrie"
	"github.com/lockstep-raft/lockstep/pagetrie/sha256x2"
)

// Report counts the data that Verify read.
type Report struct {
	ID                 string
	Index, Term, Round uint64
	Root               pagetrie.Hash
	Memories, Files    int
	Pages              uint64 // number of stored pages
	Bytes              uint64 // total size of all files
}

// Verify checks every byte of a checkpoint folder: manifest, table, page indexes, every page against its hash, every
// memory's root, and that there are no other files. If the folder is named checkpoint-INDEX-TERM-N, the manifest must
// have that index and term. The error names the file and the offset of the first fault; it matches IsDamage unless it
// is an I/O error or a *VersionError.
//
// Verify cannot check the state root against the table and the memories. The state machine does that on restore.
func Verify(dir string, h Hashing) (Report, error) {
	c, err := openFolder(OS{}, dir)
	if err != nil {
		return Report{}, err
	}
	defer c.Close()
	if n, ok := layout.ParseCheckpoint(strings.TrimPrefix(folderName(dir), layout.QuarantinePrefix)); ok {
		if err := c.named(n); err != nil {
			return Report{}, err
		}
	}
	return verify(OS{}, c, h)
}

// folderName returns the last element of a directory's absolute path, or "" if that is unknown.
func folderName(dir string) string {
	whole, err := filepath.Abs(dir)
	if err != nil {
		return ""
	}
	return filepath.Base(whole)
}

// verify checks what opening a checkpoint does not: the digest and pages of each page file, the root and tree of each
// memory, and that the folder has no other files.
func verify(fsys FS, c *Checkpoint, h Hashing) (Report, error) {
	r := Report{ID: c.ID, Index: c.Index, Term: c.Term, Round: c.Round, Root: c.Root, Memories: len(c.Memories)}
	r.Bytes = c.TableBytes + uint64(len(c.Manifest.encode()))
	files := map[string]bool{manifestName: true, tableName: true}
	for _, t := range c.Manifest.trees() {
		files[t.Name()] = true
		r.Bytes += t.Length()
	}
	for _, m := range c.Memories {
		for _, l := range m.Layers {
			if name := l.Entry.Name(); !files[name] {
				files[name] = true
				r.Pages += l.Len()
				r.Bytes += l.Entry.Length
				if err := l.verify(h); err != nil {
					return r, err
				}
			}
		}
		if err := m.verifyRoot(c, h); err != nil {
			return r, err
		}
	}
	r.Files = len(files)
	return r, noStrangers(fsys, c.Dir, files)
}

// verifyRoot checks the memory's root and tree against its page hashes.
func (m *MemoryFile) verifyRoot(c *Checkpoint, h Hashing) error {
	pages, hashes := m.eager()
	root := m.rootOf(pages.Root(hashes), h)
	if root == m.Root {
		return m.verifyTree(pages, hashes)
	}
	return &Damage{File: join(c.Dir, manifestName), Fault: fmt.Sprintf("memory %q: its pages have root %v, the manifest says %v", m.Name, root, m.Root)}
}

// noStrangers returns a *Damage if dir has a file that is not in files. A missing dir is not an error, since a
// checkpoint's directory may be removed while the checkpoint is open.
func noStrangers(fsys FS, dir string, files map[string]bool) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("verify checkpoint: %w", err)
	}
	for _, n := range names {
		if !files[n] {
			return &Damage{File: join(dir, n), Fault: "the file does not belong to the checkpoint"}
		}
	}
	return nil
}

// verify checks the file's digest and every page.
func (p *PageFile) verify(h Hashing) error {
	if indexDigest(p.index.encode()) != p.Entry.Digest {
		return &Damage{File: p.path, Offset: int64(p.Entry.Pages * PageSize), Fault: "SHA-256 of the page index is not the manifest's"}
	}
	var next, bad atomic.Int64 // the next batch to verify; the first corrupt batch found
	batches := int64((p.Len() + batchPages - 1) / batchPages)
	bad.Store(batches)
	errs := make([]error, batches)
	work := func() {
		buf := takeBatch()
		defer buf.release()
		check := pageCheck{hashing: h, index: p.index, workers: 1, rest: new(rest)}
		for i := next.Add(1) - 1; i < bad.Load(); i = next.Add(1) - 1 {
			first := uint64(i) * batchPages
			n := min(batchPages, p.Len()-first)
			if errs[i] = p.readChecked(first, buf[:n*PageSize], check); errs[i] != nil {
				lower(&bad, i)
			}
		}
	}
	var others sync.WaitGroup
	for range min(int64(runtime.GOMAXPROCS(0)), batches) - 1 {
		others.Go(work)
	}
	work()
	others.Wait()
	return errors.Join(errs[min(bad.Load(), batches):min(bad.Load()+1, batches)]...)
}

func lower(v *atomic.Int64, to int64) {
	for old := v.Load(); to < old && !v.CompareAndSwap(old, to); old = v.Load() {
	}
}

// readVerified reads stored pages from a position on and checks each against its hash, on all processors.
// Preconditions: len(buf) is a multiple of PageSize.
func (p *PageFile) readVerified(position uint64, buf []byte, h Hashing) error {
	return p.readChecked(position, buf, pageCheck{hashing: h, index: p.index, workers: runtime.GOMAXPROCS(0)})
}

func (p *PageFile) readChecked(position uint64, buf []byte, c pageCheck) error {
	if err := readFull(p.file, p.path, buf, p.offset(position)); err != nil {
		return err
	}
	if bad, fault := c.first(position, buf); fault != "" {
		return &Damage{File: p.path, Offset: p.offset(bad), Fault: fmt.Sprintf("page %d %s", p.PageIndex(bad), fault)}
	}
	return nil
}

// pageCheck verifies the contents of pages against the hashes in their page file's index.
type pageCheck struct {
	hashing Hashing
	index   *pageIndex
	workers int
	rest    *rest // when the goroutine last yielded; if nil, timing starts with each call
}

// first verifies the pages in buf, which are the file's stored pages from position on. It returns the position of the
// first corrupt one and what is wrong with it, or "" if all are valid.
func (c pageCheck) first(position uint64, buf []byte) (bad uint64, fault string) {
	n := len(buf) / PageSize
	groups := (n + checkGroup - 1) / checkGroup
	each := (groups + c.workers - 1) / c.workers * checkGroup // pages per goroutine, in whole groups
	if n <= each {
		return c.run(position, buf)
	}
	parts := (n + each - 1) / each
	bads, faults := make([]uint64, parts), make([]string, parts)
	var wg sync.WaitGroup
	for i := range parts {
		wg.Go(func() {
			lo, hi := i*each, min((i+1)*each, n)
			part := c
			part.rest = nil
			bads[i], faults[i] = part.run(position+uint64(lo), buf[lo*PageSize:hi*PageSize])
		})
	}
	wg.Wait()
	for i, fault := range faults {
		if fault != "" {
			return bads[i], fault
		}
	}
	return 0, ""
}

func (c pageCheck) run(position uint64, buf []byte) (bad uint64, fault string) {
	if c.rest == nil {
		c.rest = new(rest)
	}

	hashes := make([]pagetrie.Hash, min(len(buf)/PageSize, checkGroup))
	for group := range slices.Chunk(buf, checkGroup*PageSize) {
		c.rest.take()
		hashes = hashes[:len(group)/PageSize]
		c.hashing.hashPages(group, hashes)
		for i, got := range hashes {
			if fault := checkPage(group[i*PageSize:][:PageSize], got, c.index.hash(position)); fault != "" {
				return position, fault
			}
			position++
		}
	}
	return 0, ""
}

// checkGroup is the number of pages that are hashed at once, between calls to rest.take.
const checkGroup = sha256x2.Lanes

var zeroPage [PageSize]byte

func isZero(b []byte) bool { return b[0] == 0 && bytes.Equal(b, zeroPage[:]) }

// checkPage describes what is wrong with a stored page whose hash is got, or returns "" if it is valid.
func checkPage(b []byte, got, want pagetrie.Hash) string {
	if isZero(b) {
		return "is all zero, such pages are not stored"
	}
	if got != want {
		return fmt.Sprintf("has hash %v, its index says %v", got, want)
	}
	return ""
}

package snapshot

import (
	"errors"
	"fmt"
	"iter"
	"path/filepath"
	"sort"
	"sync/atomic"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Checkpoint is an open checkpoint directory. Its manifest, table and page ranges are verified. Whether page hashes and
// contents are verified depends on how it was opened. It stays usable until Close, even if the directory is removed.
type Checkpoint struct {
	Manifest
	ID       string // name of the folder
	Dir      string
	Table    []byte
	Memories []*MemoryFile // in the order of Manifest.Memories

	trees     []File
	users     atomic.Int32          // references added by Hold and not yet closed
	corrupted atomic.Bool           // corruption was found in it
	blame     func(err error) error // set by a store: quarantines the checkpoint if err reports corruption
	store     *Store                // the store that has opened it, or nil
	replaced  replacedFiles         // guarded by store.mu
}

// MemoryFile is one memory of an open checkpoint. It consists of layers, each a page file: a base, and overlays with
// the pages that changed later. A page comes from the newest layer that lists it.
type MemoryFile struct {
	Name   string
	Size   uint64 // in pages
	Root   pagetrie.Hash
	Layers []*PageFile // oldest first

	in      *Checkpoint // its checkpoint; nil while that is being written
	extents []extent    // the layer and position of every non-zero page, ascending
}

// PageRef locates a stored page: Layer is an index into MemoryFile.Layers, and Position counts the pages stored in that
// layer's file, from 0.
type PageRef struct {
	Layer    int
	Position uint64
}

// Len returns the number of pages that are not zero.
func (m *MemoryFile) Len() uint64 {
	n, _ := flatSize(m.extents)
	return n
}

// Pages yields every page that is not zero, ascending, with its location.
func (m *MemoryFile) Pages() iter.Seq2[uint64, PageRef] {
	return func(yield func(uint64, PageRef) bool) {
		for _, e := range m.extents {
			for i := range e.count {
				if !yield(e.first+i, PageRef{e.layer, e.position + i}) {
					return
				}
			}
		}
	}
}

// Find returns the location of a page; false means that the page is zero. Cost: logarithmic in the runs of pages.
func (m *MemoryFile) Find(page uint64) (PageRef, bool) {
	i := sort.Search(len(m.extents), func(i int) bool { return m.extents[i].end() > page })
	if i == len(m.extents) || page < m.extents[i].first {
		return PageRef{}, false
	}
	e := m.extents[i]
	return PageRef{e.layer, e.position + page - e.first}, true
}

// Hash returns the hash of the page at a location.
func (m *MemoryFile) Hash(r PageRef) pagetrie.Hash { return m.Layers[r.Layer].Hash(r.Position) }

// ReadPage reads the page at a location. The bytes are not verified.
func (m *MemoryFile) ReadPage(r PageRef, buf []byte) error {
	return m.Layers[r.Layer].ReadPage(r.Position, buf)
}

// Map returns the memory as a map from page index to handle. The page at position i of layer l gets the handle
// first[l]+i, matching memstore's handles for mapped files.
func (m *MemoryFile) Map(first []pagetrie.Value) pagetrie.Map {
	b := pagetrie.Map{}.Edit()
	for page, ref := range m.Pages() {
		b.Insert(page, first[ref.Layer]+pagetrie.Value(ref.Position))
	}
	return b.Map()
}

// eager builds the memory's whole page trie in memory, unlike Stored, and returns it with a hasher for its handles.
func (m *MemoryFile) eager() (pagetrie.Map, layerHasher) {
	h := m.hasher()
	return m.Map(h.first), h
}

// hasher assigns consecutive handles, starting at 1, to the pages of all layers, and returns a hasher for them.
func (m *MemoryFile) hasher() layerHasher {
	h := layerHasher{layers: m.Layers, first: make([]pagetrie.Value, len(m.Layers))}
	next := pagetrie.Value(1)
	for i, l := range m.Layers {
		h.first[i] = next
		next += pagetrie.Value(l.Len())
	}
	return h
}

// rootOf computes the memory's root from the root of its trie.
func (m *MemoryFile) rootOf(pages pagetrie.Hash, h Hashing) pagetrie.Hash {
	if h.Memory == nil {
		return pages
	}
	return h.Memory(m.Size, pages)
}

// layerHasher is the pagetrie.Hasher for the handles that MemoryFile.Map assigns. It looks up each page's hash in its
// layer's index.
type layerHasher struct {
	layers []*PageFile
	first  []pagetrie.Value
}

func (h layerHasher) HashValue(v pagetrie.Value) pagetrie.Hash {
	i := len(h.first) - 1
	for h.first[i] > v {
		i--
	}
	return h.layers[i].Hash(uint64(v - h.first[i]))
}

// Hold adds a reference to the checkpoint, which the caller must release with Close. Keep a reference while a map from
// [MemoryFile.Stored] is in use.
func (c *Checkpoint) Hold() { c.users.Add(1) }

// Damaged reports whether corruption was found in the checkpoint. If so, data read from it earlier may be wrong too. It
// becomes true before the store quarantines the checkpoint.
func (c *Checkpoint) Damaged() bool { return c.corrupted.Load() }

// Close drops a reference, and closes the files with the last one. Existing mappings stay valid.
func (c *Checkpoint) Close() error {
	if c.users.Add(-1) >= 0 {
		return nil
	}
	var errs []error
	for _, f := range c.trees {
		errs = append(errs, f.Close())
	}
	for _, m := range c.Memories {
		for _, l := range m.Layers {
			errs = append(errs, l.close())
		}
	}
	return errors.Join(errs...)
}

// Memory returns the memory of that name, or nil.
func (c *Checkpoint) Memory(name string) *MemoryFile {
	i := sort.Search(len(c.Memories), func(i int) bool { return c.Memories[i].Name >= name })
	if i == len(c.Memories) || c.Memories[i].Name != name {
		return nil
	}
	return c.Memories[i]
}

// OpenDir opens a checkpoint directory outside any store and verifies its manifest, table, page indexes and tree files.
// Unlike Verify, it checks neither the page contents nor the memories' roots. If it is corrupt, the error matches
// IsDamage and names the location.
func OpenDir(dir string) (*Checkpoint, error) { return OpenDirIn(OS{}, dir) }

// OpenDirIn is like OpenDir, but uses fsys.
func OpenDirIn(fsys FS, dir string) (*Checkpoint, error) { return openFolder(fsys, dir) }

// OpenDirLazily is like OpenDir, but reads and verifies page hashes and trees on use, as with VerifyOnUse. It reads
// only the manifest, the table and the page ranges.
func OpenDirLazily(dir string) (*Checkpoint, error) { return OpenDirLazilyIn(OS{}, dir) }

// OpenDirLazilyIn is like OpenDirLazily, but uses fsys.
func OpenDirLazilyIn(fsys FS, dir string) (*Checkpoint, error) { return openLazily(fsys, dir) }

// openFolder implements OpenDirIn.
func openFolder(fsys FS, dir string) (*Checkpoint, error) {
	return openWith(fsys, dir, true, openLayer(fsys, dir, true))
}

// openLazily opens a checkpoint folder. Page hashes and tree records are read and verified on demand.
func openLazily(fsys FS, dir string) (*Checkpoint, error) {
	return openWith(fsys, dir, false, openLayer(fsys, dir, false))
}

// layerOpener opens one page file of a folder.
type layerOpener func(FileEntry) (*PageFile, error)

// openLayer returns a function that opens a page file in dir and verifies its page ranges. If hashes is set, the
// function also verifies the file's whole index and keeps the page hashes in memory.
func openLayer(fsys FS, dir string, hashes bool) layerOpener {
	return func(e FileEntry) (*PageFile, error) {
		p, err := openPageFile(fsys, dir, e)
		if err != nil || !hashes {
			return p, err
		}
		if err := p.readIndex(); err != nil {
			return nil, errors.Join(err, p.close())
		}
		return p, nil
	}
}

// load verifies the page indexes and keeps their hashes in memory. The caller must be the checkpoint's only user.
func (c *Checkpoint) load() error {
	for _, m := range c.Memories {
		if err := m.readIndexes(); err != nil {
			return err
		}
	}
	return nil
}

func (m *MemoryFile) readIndexes() error {
	for _, l := range m.Layers {
		if l.index.hashes == nil {
			if err := l.readIndex(); err != nil {
				return err
			}
		}
	}
	return nil
}

// openWith opens a checkpoint folder, verifies its manifest and table, and opens each page file with the given
// layerOpener. If wholeTrees is set, it verifies the tree files too.
func openWith(fsys FS, dir string, wholeTrees bool, open layerOpener) (*Checkpoint, error) {
	m, err := readManifest(fsys, dir)
	if err != nil {
		return nil, err
	}
	c := &Checkpoint{Manifest: *m, ID: filepath.Base(dir), Dir: dir}
	if c.Table, err = readTable(fsys, dir, m); err != nil {
		return nil, err
	}

	for i := range m.Memories {
		mem, err := openMemory(open, dir, &m.Memories[i])
		if err != nil {
			c.Close()
			return nil, err
		}
		mem.in = c
		c.Memories = append(c.Memories, mem)
	}

	if err := c.openTrees(fsys, wholeTrees); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func readManifest(fsys FS, dir string) (*Manifest, error) {
	path := join(dir, manifestName)
	f, err := openFile(fsys, path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := fileSize(f)
	if err != nil {
		return nil, err
	}
	if size > MaxManifestBytes {
		return nil, &Damage{File: path, Offset: MaxManifestBytes, Fault: fmt.Sprintf("the manifest has %d bytes, at most %d are allowed", size, MaxManifestBytes)}
	}
	b := make([]byte, size)
	if err := readFull(f, path, b, 0); err != nil {
		return nil, err
	}
	m, fault := decodeManifest(b)
	if fault != nil {
		return nil, fault.in(path, 0)
	}
	return m, nil
}

func readTable(fsys FS, dir string, m *Manifest) ([]byte, error) {
	path := join(dir, tableName)
	f, err := openSized(fsys, path, int64(m.TableBytes))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, m.TableBytes)
	if err := readFull(f, path, b, 0); err != nil {
		return nil, err
	}
	if tableDigest(b) != m.TableDigest {
		return nil, &Damage{File: path, Fault: "SHA-256 of the table is not the manifest's"}
	}
	return b, nil
}

const tableContext = "lockstep state table\x00"

func tableDigest(table []byte) Digest { return sumWithContext(tableContext, table) }

func openMemory(open layerOpener, dir string, e *MemoryEntry) (*MemoryFile, error) {
	m := &MemoryFile{Name: e.Name, Size: e.Size, Root: e.Root}
	for _, f := range e.Layers {
		p, err := open(f)
		if err == nil {
			err = p.retain()
		}
		if err != nil {
			m.close()
			return nil, err
		}
		m.Layers = append(m.Layers, p)
	}
	if fault := m.arrange(); fault != nil {
		m.close()
		return nil, &Damage{File: join(dir, manifestName), Fault: fmt.Sprintf("memory %q: %v", e.Name, fault)}
	}
	return m, nil
}

// arrange computes m.extents from the layers, with newer layers hiding older ones, and checks that they form a valid
// memory.
func (m *MemoryFile) arrange() error {
	indexes := make([]*pageIndex, len(m.Layers))
	for i, l := range m.Layers {
		indexes[i] = l.index
	}
	if len(indexes) > 0 && indexes[0].zeros > 0 {
		return errors.New("its base file declares pages zero")
	}
	m.extents = stored(overlay(indexes, 0))
	if n := len(m.extents); n > 0 && m.extents[n-1].end() > m.Size {
		return fmt.Errorf("page %d lies beyond its size of %d pages", m.extents[n-1].end()-1, m.Size)
	}
	return nil
}

func (m *MemoryFile) close() {
	for _, l := range m.Layers {
		l.close()
	}
}

package snapshot

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Hashing holds the state machine's hash functions, with which checkpoints are verified. They must be pure and safe for
// concurrent use.
type Hashing struct {
	// Page hashes a page, as the trie of a memory does (memstore.HashPage). Required.
	Page func(page []byte) pagetrie.Hash
	// Pair, if not nil, hashes two pages at once, as Page hashes each.
	Pair func(a, b []byte) (x, y pagetrie.Hash)
	// Pages, if not nil, is used instead of Pair. It sets hashes[i] to the Page of the i-th page in pages, for all i
	// (memstore.HashPages). It must keep neither slice.
	Pages func(pages []byte, hashes []pagetrie.Hash)
	// Memory computes a memory's root from its size in pages and its trie's root. If nil, the trie's root is used.
	Memory func(size uint64, pages pagetrie.Hash) pagetrie.Hash
}

// hashPages hashes consecutive pages with the fastest function that h has.
// Preconditions: len(pages) == len(hashes)*PageSize.
func (h Hashing) hashPages(pages []byte, hashes []pagetrie.Hash) {
	if h.Pages != nil {
		h.Pages(pages, hashes)
		return
	}

	page := func(i int) []byte { return pages[i*PageSize:][:PageSize] }
	i := 0
	for ; h.Pair != nil && i+1 < len(hashes); i += 2 {
		hashes[i], hashes[i+1] = h.Pair(page(i), page(i+1))
	}
	for ; i < len(hashes); i++ {
		hashes[i] = h.Page(page(i))
	}
}

// VerifyLevel says how much of a checkpoint a Store verifies when it opens one.
type VerifyLevel int

const (
	// VerifyPages verifies every byte. Cost: hashing the state.
	VerifyPages VerifyLevel = iota
	// VerifyIndexes verifies everything but the pages and the memories' roots. Cost: reading about a hundredth of the
	// state.
	VerifyIndexes
	// VerifyOnUse verifies manifest and table, and the rest when it is used: see MemoryFile.Stored. Cost: reading the
	// page ranges, regardless of how many pages they cover.
	VerifyOnUse
)

// Config is a Store's configuration.
type Config struct {
	// Dir is the store's folder; it is made if it is missing. One Store at a time uses it.
	Dir string
	// Cluster is the cluster's name. A checkpoint with another cluster name, or none, is quarantined if it is found on
	// disk and refused if it is received; only Import accepts it. If Cluster is empty, all checkpoints are accepted and
	// new ones carry no cluster name.
	Cluster string
	// Keep is the number of newest checkpoints to keep. Zero means 2, so that there is an older one to fall back on if
	// the newest is corrupt. An optional checkpoint (State.Optional) may come on top.
	Keep int
	// KeepDamaged is the number of quarantined checkpoints kept as evidence. Zero: 2. Negative: none.
	KeepDamaged int
	// Hashing is required.
	Hashing Hashing
	// VerifyOnOpen applies to Open and OpenCheckpoint, and so to local restarts. Checkpoints sent to or received from a
	// peer are always verified in full. Zero: VerifyPages.
	VerifyOnOpen VerifyLevel
	// FS is the file system to use. Nil means OS.
	FS FS
	// MaxBytes bounds the size of a received checkpoint. Zero: MaxStreamBytes.
	MaxBytes uint64
	// Merge selects when overlays are merged. Zero: MergeInBackground.
	Merge MergeMode
	// MergeOverlays is the number of a memory's overlays at which the newest of them are merged: 2 to MaxOverlays.
	// Zero: MaxOverlays.
	MergeOverlays int
	// MergePercent is the size of a memory's overlays, in percent of its base, above which all its layers are merged.
	// A larger value writes less and uses more disk space. At most 100 000. Zero: 45.
	MergePercent int
	// BatchFiles bounds the page files that are synced together, and the files of interrupted transfers that are kept
	// before they are compacted. Zero: 128 and 32.
	BatchFiles int
	// OnMerge, if not nil, is called after each merge in the background. It must not call the Store.
	OnMerge func(MergeReport, error)
	// OnDamage, if not nil, is called after a checkpoint was quarantined, with the reason. It must not call the Store.
	OnDamage func(id string, err error)
}

// Validate reports all problems of the configuration.
func (c Config) Validate() error {
	var errs []error
	if c.Dir == "" {
		errs = append(errs, errors.New("snapshot: Dir is empty"))
	}
	if len(c.Cluster) > MaxNameBytes {
		errs = append(errs, fmt.Errorf("snapshot: Cluster has %d bytes, at most %d are allowed", len(c.Cluster), MaxNameBytes))
	}
	if c.Keep < 0 {
		errs = append(errs, fmt.Errorf("snapshot: Keep is %d, it must not be negative", c.Keep))
	}
	if c.Hashing.Page == nil {
		errs = append(errs, errors.New("snapshot: Hashing.Page is missing"))
	}
	if c.Merge != MergeInBackground && c.Merge != MergeWhenAsked {
		errs = append(errs, fmt.Errorf("snapshot: Merge %d is unknown", c.Merge))
	}
	if n := c.MergeOverlays; n < 0 || n == 1 || n > MaxOverlays {
		errs = append(errs, fmt.Errorf("snapshot: MergeOverlays is %d, it must be 2 to %d", n, MaxOverlays))
	}
	if n := c.MergePercent; n < 0 || n > maxMergePercent {
		errs = append(errs, fmt.Errorf("snapshot: MergePercent is %d, it must be 1 to %d", n, maxMergePercent))
	}
	if c.BatchFiles < 0 {
		errs = append(errs, fmt.Errorf("snapshot: BatchFiles is %d, it must not be negative", c.BatchFiles))
	}
	if c.VerifyOnOpen < VerifyPages || c.VerifyOnOpen > VerifyOnUse {
		errs = append(errs, fmt.Errorf("snapshot: VerifyOnOpen %d is unknown", c.VerifyOnOpen))
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	if c.Keep == 0 {
		c.Keep = 2
	}
	if c.KeepDamaged == 0 {
		c.KeepDamaged = 2
	}
	if c.FS == nil {
		c.FS = OS{}
	}
	if c.MaxBytes == 0 {
		c.MaxBytes = MaxStreamBytes
	}
	if c.MergeOverlays == 0 {
		c.MergeOverlays = MaxOverlays
	}
	if c.MergePercent == 0 {
		c.MergePercent = overlayPercent
	}
	return c
}

// Store is a folder of checkpoints. It implements raft.SnapshotStore. All methods may be called concurrently.
type Store struct {
	config Config
	fs     FS

	// writing is held while a local checkpoint is written or overlays are merged: both build on the newest checkpoint.
	writing sync.Mutex
	merges  sync.WaitGroup // waits for the goroutine of mergeInBackground
	closed  atomic.Bool    // set by Close: local checkpoints in progress are aborted

	mu        sync.Mutex
	merging   bool                  // the merge goroutine is running
	wantMerge bool                  // a checkpoint was published since that goroutine last checked
	published map[string]*published // the complete checkpoints not known to be corrupt, by ID
	marks     map[string]bool       // the file names that mark optional checkpoints
	taken     map[string]bool       // names given to sinks that are not published yet
	pins      map[string]int        // reference counts of checkpoints in use as the base of a new one
	tickets   map[string]*Transfer  // received checkpoints that no Sink has claimed yet, by ticket
	receiving bool                  // a Transfer is open
}

// published holds the name, Raft metadata and state root of a complete checkpoint in the store.
type published struct {
	name layout.Checkpoint
	meta raft.SnapshotMeta
	root pagetrie.Hash
}

var _ raft.SnapshotStore = (*Store)(nil)

// OpenStore opens or creates a directory of checkpoints. It removes the remains of interrupted writes and quarantines
// corrupt checkpoints. If a checkpoint has an unsupported version, it changes nothing and returns a *VersionError.
//
// If the previous process may have been killed, sync the directory first: its last rename may not be durable.
func OpenStore(c Config) (*Store, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}

	c = c.withDefaults()
	s := &Store{config: c, fs: c.FS, published: map[string]*published{}, marks: map[string]bool{},
		taken: map[string]bool{}, pins: map[string]int{}, tickets: map[string]*Transfer{}}
	if err := mkdirAll(s.fs, filepath.Clean(c.Dir)); err != nil {
		return nil, fmt.Errorf("make checkpoint store: %w", err)
	}

	names, err := s.fs.List(c.Dir)
	if err != nil {
		return nil, fmt.Errorf("list checkpoint store: %w", err)
	}
	if err := s.readable(names); err != nil {
		return nil, fmt.Errorf("open checkpoint store: %w", err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range names {
		if err := s.adoptLocked(n); err != nil {
			return nil, fmt.Errorf("open checkpoint store: %w", err)
		}
	}
	return s, nil
}

// readable returns an error if any manifest in the directory has an unsupported version. It runs before anything is
// modified.
func (s *Store) readable(names []string) error {
	for _, entry := range names {
		if _, ok := layout.ParseCheckpoint(entry); !ok {
			continue
		}
		if _, err := readManifest(s.fs, join(s.config.Dir, entry)); IsOtherVersion(err) {
			return err
		}
	}
	return nil
}

// adoptLocked handles one entry of the store's directory when the store is opened. It removes a temporary folder,
// registers a valid checkpoint or a mark, quarantines a corrupt one, and ignores anything else.
func (s *Store) adoptLocked(entry string) error {
	if strings.HasPrefix(entry, layout.TempPrefix) {
		return removeAll(s.fs, join(s.config.Dir, entry))
	}
	if strings.HasPrefix(entry, layout.OptionalPrefix) {
		s.marks[entry] = true
	}
	n, ok := layout.ParseCheckpoint(entry)
	if !ok {
		return nil // not a checkpoint, or quarantined
	}
	c, err := s.openFolder(n, surveyLazily)
	if IsDamage(err) {
		return s.quarantineLocked(n.String(), err)
	}
	if err != nil {
		return err
	}
	defer c.Close()
	s.published[entry] = newPublished(n, c)
	return nil
}

func newPublished(n layout.Checkpoint, c *Checkpoint) *published {
	return &published{name: n, meta: c.meta(), root: c.Root}
}

// openFolder opens a published checkpoint and checks its manifest against its name.
func (s *Store) openFolder(n layout.Checkpoint, open func(FS, string) (*Checkpoint, error)) (*Checkpoint, error) {
	c, err := open(s.fs, join(s.config.Dir, n.String()))
	if err != nil {
		return nil, err
	}
	err = c.named(n)
	if reason := s.foreign(&c.Manifest); err == nil && reason != "" {
		err = &Damage{File: join(c.Dir, manifestName), Offset: manifestHeadBytes, Fault: reason}
	}
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// foreign returns the reason why a checkpoint does not belong to the store's cluster, or "" if it does.
func (s *Store) foreign(m *Manifest) string {
	if s.config.Cluster == "" || m.Cluster == s.config.Cluster {
		return ""
	}
	return fmt.Sprintf("it is a checkpoint of cluster %q, and this store belongs to %q: use an import to move a "+
		"state to another cluster", m.Cluster, s.config.Cluster)
}

// named returns an error unless the manifest has the index and term that are in the folder's name n.
func (c *Checkpoint) named(n layout.Checkpoint) error {
	if c.Index == n.Index && c.Term == n.Term {
		return nil
	}
	return &Damage{File: join(c.Dir, manifestName), Offset: 24, Fault: fmt.Sprintf("the manifest is of index %d and term %d, the folder's name says otherwise", c.Index, c.Term)}
}

// List returns the complete checkpoints, newest first. It implements raft.SnapshotStore.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var metas []*raft.SnapshotMeta
	for _, p := range s.newestFirstLocked() {
		meta := p.meta
		meta.Configuration = p.meta.Configuration.Clone()
		metas = append(metas, &meta)
	}
	return metas, nil
}

func (s *Store) newestFirstLocked() []*published {
	var all []*published
	for _, p := range s.published {
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b *published) int { return b.name.Compare(a.name) })
	return all
}

// Open returns a checkpoint's metadata and a reader for its stream, which has exactly meta.Size bytes. For a local
// restore, FromReader returns the checkpoint behind the reader without streaming it. A corrupt checkpoint is
// quarantined. Open implements raft.SnapshotStore.
func (s *Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	c, err := s.OpenCheckpoint(id)
	if err != nil {
		return nil, nil, err
	}
	meta := c.meta()
	return &meta, &Reader{checkpoint: c, store: s, size: meta.Size}, nil
}

// OpenCheckpoint opens a checkpoint of the store and verifies it as Config.VerifyOnOpen says. A corrupt checkpoint is
// quarantined. The caller closes it.
func (s *Store) OpenCheckpoint(id string) (*Checkpoint, error) {
	c, err := s.openPublished(id)
	if err != nil {
		return nil, err
	}
	if s.config.VerifyOnOpen == VerifyPages {
		if _, err := verify(s.fs, c, s.config.Hashing); err != nil {
			c.Close()
			return nil, s.blame(c.ID, err)
		}
	}
	return c, nil
}

// openPublished opens the store's checkpoint with the given ID, and quarantines it if it is corrupt. It holds the
// store's lock meanwhile, so that none of the files can be removed before it is open.
func (s *Store) openPublished(id string) (*Checkpoint, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.currentLocked(id)
	if p == nil {
		return nil, fmt.Errorf("open checkpoint %s: %w", id, ErrNoCheckpoint)
	}

	open := openFolder
	if s.config.VerifyOnOpen == VerifyOnUse {
		open = openLazily
	}
	c, err := s.openFolder(p.name, open)
	if err != nil {
		err = fmt.Errorf("open checkpoint %s: %w", id, err)
		if IsDamage(err) {
			err = errors.Join(err, s.quarantineLocked(p.name.String(), err))
		}
		return nil, err
	}

	c.store = s
	// With VerifyOnUse, corruption may be found long after this call.
	c.blame = func(err error) error { return s.blameSharers(c, s.blame(c.ID, err)) }
	return c, nil
}

// currentLocked returns the checkpoint with the given ID or, if a merge has replaced it, its replacement. It returns
// nil if there is neither.
func (s *Store) currentLocked(id string) *published {
	if p := s.published[id]; p != nil {
		return p
	}
	n, ok := layout.ParseCheckpoint(id)
	for _, p := range s.newestFirstLocked() {
		if ok && p.name.Index == n.Index && p.name.Term == n.Term && p.name.Sequence > n.Sequence {
			return p
		}
	}
	return nil
}

// blame quarantines the checkpoint if err indicates corruption, and returns err annotated with the checkpoint's name.
func (s *Store) blame(id string, err error) error {
	err = fmt.Errorf("checkpoint %s: %w", id, err)
	if IsDamage(err) {
		return errors.Join(err, s.SetAside(id, err))
	}
	return err
}

// meta returns the checkpoint's metadata for raft.
func (c *Checkpoint) meta() raft.SnapshotMeta {
	return raft.SnapshotMeta{
		Version:            raft.SnapshotVersionMax,
		ID:                 c.ID,
		Index:              c.Index,
		Term:               c.Term,
		Configuration:      c.Configuration.Clone(),
		ConfigurationIndex: c.ConfigurationIndex,
		Size:               c.streamBytes(),
	}
}

// mkdirAll is like os.MkdirAll, but syncs each parent directory.
func mkdirAll(fsys FS, dir string) error {
	err := fsys.Mkdir(dir)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	parent := filepath.Dir(dir)
	if errors.Is(err, fs.ErrNotExist) && parent != dir {
		if err := mkdirAll(fsys, parent); err != nil {
			return err
		}
		err = fsys.Mkdir(dir)
	}
	if err != nil {
		return err
	}
	return fsys.SyncDir(parent)
}

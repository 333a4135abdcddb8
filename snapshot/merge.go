package snapshot

import (
	"errors"
	"fmt"
)

// MergeMode selects when overlays are merged.
type MergeMode int

const (
	// MergeInBackground merges on a goroutine that starts when a local checkpoint is published.
	MergeInBackground MergeMode = iota
	// MergeWhenAsked merges only in Store.Merge.
	MergeWhenAsked
)

// Default merge thresholds. Overlays are merged when together they reach overlayPercent of the base, or when there are
// too many files.
const (
	// overlayPercent is the total size of a memory's overlays, in percent of its base, above which all layers are
	// merged into a new base. The old base, the overlays and the new base are on disk together during that merge. This
	// value keeps them, with their indexes, within 2.5 times the size of the state: they take 2.47 times, and
	// would take 2.52 times with a value of 50.
	overlayPercent = 45
	// MaxOverlays is the number of overlays of a memory at which some are merged. Fewer would double the bytes that
	// merges write when few pages change.
	MaxOverlays = 56
	// mergeRun is the minimum number of overlays, taken from the newest, that are merged into one when a memory reaches
	// MaxOverlays. A lower Config.MergeOverlays lowers it in proportion.
	mergeRun = 32
)

// maxMergePercent bounds Config.MergePercent, so that its product with a number of pages cannot overflow.
const maxMergePercent = 100_000

// MergeReport describes a completed merge.
type MergeReport struct {
	ID       string // the checkpoint that holds the merged files; empty if there was nothing to merge
	Memories int    // number of memories whose files were merged
	Files    int    // number of files that the merge replaced
	Pages    uint64 // number of pages written
}

// planMerge returns how many of a memory's newest layers to merge into one: none, some or all. sizes holds the number
// of pages that each layer lists, oldest first.
func (c *Config) planMerge(sizes []uint64) int {
	n := len(sizes)
	if n < 2 {
		return 0
	}

	base, newest, overlays := sizes[0], sizes[n-1], uint64(0)
	for _, s := range sizes[1:] {
		overlays += s
	}

	// Merge all layers if the overlays exceed MergePercent of the base. Also merge if one more overlay like the
	// newest would exceed it, but only once they reach a third of the base: any earlier, the base would be rewritten
	// for too few changes.
	limit := base * uint64(c.MergePercent)
	over := overlays*100 > limit
	overNextTime := overlays*3 >= base && (overlays+newest)*100 > limit
	if over || overNextTime {
		return n
	}
	if n-1 < c.MergeOverlays {
		return 0
	}

	// Merge a minimum run of the newest overlays, and then older ones until one is much larger than those. That one is
	// probably the result of an earlier merge, and would be rewritten for little gain.
	least := max(c.MergeOverlays*mergeRun/MaxOverlays, 2)
	run, merged := 0, uint64(0)
	for run < n-1 {
		next := sizes[n-1-run]
		if run >= least && next*uint64(least) > merged*3 {
			break
		}
		merged += next
		run++
	}
	return run
}

func (m *MemoryFile) planMerge(c *Config) int {
	var sizes []uint64
	for _, l := range m.Layers {
		sizes = append(sizes, l.index.pages+l.index.zeros)
	}
	return c.planMerge(sizes)
}

// Merge compacts the newest checkpoint if needed, replacing it with the same state in fewer files. Every merged page is
// verified. Merge may run concurrently with other calls; only local checkpoints wait for it.
func (s *Store) Merge() (MergeReport, error) { return inBackground(s.merge) }

func (s *Store) merge() (MergeReport, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	c := s.base()
	defer s.retainAfter(c)
	if c == nil || !c.needsMerge(&s.config) {
		return MergeReport{}, nil
	}

	// The result is a new checkpoint of the same log entry. c stays valid until that is published, so a crash loses
	// nothing.
	k, err := s.newSink(Manifest{Index: c.Index, Term: c.Term, ConfigurationIndex: c.ConfigurationIndex, Configuration: c.Configuration})
	if err != nil {
		return MergeReport{}, fmt.Errorf("merge: %w", err)
	}
	r, err := k.merge(c)
	if err != nil {
		_ = k.fail(s.blameBase(c, err)) // Close removes the folder and returns the error
	}
	k.written = true
	k.merged = true
	k.optional = s.IsOptional(c.ID)
	return r, k.Close()
}

// retainAfter unpins c, the checkpoint that a merge started from, and removes the checkpoints that are no longer
// needed. That includes c if the merge replaced it.
func (s *Store) retainAfter(c *Checkpoint) {
	s.unpin(c)
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.retainLocked() // what is left is retried with the next checkpoint
}

// blameBase handles an error from merging checkpoint c. If err reports corruption, it quarantines c. It does not if c
// was already quarantined during the merge: err then only says that c's files are missing, and must not replace the
// original reason.
func (s *Store) blameBase(c *Checkpoint, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if IsDamage(err) && s.published[c.ID] != nil {
		err = fmt.Errorf("checkpoint %s: %w", c.ID, err)
		return errors.Join(err, s.quarantineLocked(c.ID, err))
	}
	return err
}

func (c *Checkpoint) needsMerge(config *Config) bool {
	for _, m := range c.Memories {
		if m.planMerge(config) > 0 {
			return true
		}
	}
	return false
}

// merge fills the sink's folder with the same state as checkpoint c, merging the layers of each memory that needs it
// and linking or copying the other page files.
func (k *Sink) merge(c *Checkpoint) (MergeReport, error) {
	r := MergeReport{ID: k.ID()}
	m := c.Manifest
	m.Memories = nil
	if err := k.writeFile(tableName, c.Table); err != nil {
		return r, err
	}

	for i, mem := range c.Memories {
		e := c.Manifest.Memories[i]
		run := mem.planMerge(&k.store.config)
		kept := mem.Layers[:len(mem.Layers)-run]
		var err error
		if e.Layers, err = k.reuseLayers(c.Dir, kept, k.linkOrCopy); err != nil {
			return r, err
		}

		if run > 0 {
			merged, err := k.mergeMemory(c.Dir, &c.Manifest.Memories[i], len(kept))
			if err != nil {
				return r, fmt.Errorf("memory %q: %w", mem.Name, err)
			}
			r.Memories++
			r.Files += run
			for _, f := range merged {
				r.Pages += f.Pages
			}
			e.Layers = append(e.Layers, merged...)
		}
		m.Memories = append(m.Memories, e)
	}
	return r, k.writeManifest(&m)
}

// mergeMemory opens the page files of memory e in the folder dir, and calls mergeLayers.
func (k *Sink) mergeMemory(dir string, e *MemoryEntry, from int) ([]FileEntry, error) {
	mem, err := openMemory(openLayer(k.store.fs, dir, true), dir, e)
	if err != nil {
		return nil, err
	}
	defer mem.close()
	return k.mergeLayers(mem, from)
}

// mergeLayers merges mem.Layers[from:] into one page file. It writes no file if the memory is all zero.
func (k *Sink) mergeLayers(mem *MemoryFile, from int) ([]FileEntry, error) {
	var indexes []*pageIndex
	for _, l := range mem.Layers[from:] {
		indexes = append(indexes, l.index)
	}
	extents := overlay(indexes, from)
	if from == 0 { // a base has no older layer to hide, so it needs no ranges of zeros
		extents = stored(extents)
	}
	if len(extents) == 0 {
		return nil, nil
	}

	w, err := k.newPageFile()
	if err != nil {
		return nil, err
	}
	w.index.reserve(extents)
	buf := takeBatch()
	defer buf.release()

	c := newPageCopy(mem, w, k.store.config.Hashing, buf)
	for _, e := range extents {
		if err := c.extent(e); err != nil {
			return nil, abort(w, err)
		}
	}
	if err := c.flush(); err != nil {
		return nil, abort(w, err)
	}
	f, err := w.finish(k.raft.Index)
	return []FileEntry{f}, err
}

// mergeInBackground starts the merge goroutine, if Config.Merge selects background merging. A goroutine that is already
// running is made to check for more work before it exits.
func (s *Store) mergeInBackground() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.config.Merge != MergeInBackground || s.closed.Load() {
		return
	}

	s.wantMerge = true
	if s.merging {
		return
	}
	s.merging = true
	s.merges.Go(func() {
		for s.mergeWanted() {
			if r, err := s.Merge(); (err != nil || r.ID != "") && s.config.OnMerge != nil && !errors.Is(err, errStoreClosed) {
				s.config.OnMerge(r, err)
			}
		}
	})
}

// mergeWanted reports whether a checkpoint was published since the last call. If not, it records that the merge
// goroutine has ended, and that goroutine must return.
func (s *Store) mergeWanted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.merging, s.wantMerge = s.wantMerge, false
	return s.merging
}

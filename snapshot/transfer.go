package snapshot

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// Transfer fetches a checkpoint from a peer incrementally, reusing pages of the newest local checkpoint and of earlier
// attempts. Raft is unaware of it. The transport fetches the missing pages and passes raft a ticket in place of the
// InstallSnapshot stream. Writing the ticket to a Sink hands it the checkpoint.
//
//	BeginTransfer ─▶ Have ── to the peer ──▶ WriteDelta ── from the peer ──▶ Receive ─▶ Ticket ── raft ──▶ Sink ─▶ Close
//
// Pages received are kept in a log that survives a restart of the process, so that a later attempt can resume. A
// Transfer is used by one goroutine; a Store has at most one that is open.
type Transfer struct {
	store  *Store
	base   *Checkpoint // the local checkpoint whose pages are reused; may be nil
	pages  *pageLog
	sink   *Sink       // holds the folder being assembled; set by Receive
	result *Checkpoint // the assembled checkpoint; set when Receive succeeds
	ticket string      // set by Ticket
	taken  *Sink       // the sink to which the ticket was written; guarded by store.mu
}

// Progress reports the progress of Receive.
type Progress struct {
	Bytes, Total uint64 // bytes received, and the total that the peer announced; only for display
	Pages        uint64 // pages received and verified
}

// BeginTransfer starts a transfer that reuses the store's existing pages. The caller must close it.
func (s *Store) BeginTransfer() (*Transfer, error) {
	s.mu.Lock()
	busy := s.receiving
	s.receiving = true
	s.mu.Unlock()
	if busy {
		return nil, errors.New("begin transfer: another one is open")
	}

	log, err := openPageLog(s.fs, s.config)
	if err != nil {
		s.endTransfer()
		return nil, fmt.Errorf("begin transfer: %w", err)
	}
	return &Transfer{store: s, base: s.base(), pages: log}, nil
}

func (s *Store) endTransfer() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.receiving = false
}

// Have returns a list of the pages that are available locally, to send to the peer. If its encoding would exceed limit
// bytes, Have deletes the pages kept from earlier attempts and returns an empty list, so the peer sends all pages.
func (t *Transfer) Have(limit int64) (*Have, error) {
	h := t.have()
	if h.bytes() <= limit {
		return h, nil
	}

	t.store.unpin(t.base)
	t.base = nil
	if err := t.pages.forget(); err != nil {
		return nil, fmt.Errorf("begin transfer: %w", err)
	}
	return t.have(), nil
}

func (t *Transfer) have() *Have {
	h := &Have{memories: map[string]*haveMemory{}}
	names := map[string]bool{}
	for name := range t.pages.memories {
		names[name] = true
	}
	if t.base != nil {
		for _, m := range t.base.Memories {
			names[m.Name] = true
		}
	}

	for name := range names {
		m := t.combine(name, nil)
		have := &haveMemory{}
		for page, ref := range m.Pages() {
			have.add(page, m.Hash(ref))
		}
		h.memories[name] = have
	}
	return h
}

// baseLayers returns the page files of the named memory in the local base checkpoint, which the received checkpoint can
// reuse. It returns nil if there are none, or if there is no room for another layer (MaxLayers).
func (t *Transfer) baseLayers(name string) []*PageFile {
	if t.base == nil {
		return nil
	}
	m := t.base.Memory(name)
	if m == nil || len(m.Layers) == MaxLayers {
		return nil
	}
	return m.Layers
}

// combine returns the named memory as it results from stacking the base checkpoint's layers, the pages in the page log
// and, if it is not nil, the index received from the peer. Only the result's page ranges and hashes may be used.
func (t *Transfer) combine(name string, delta *pageIndex) *MemoryFile {
	m := &MemoryFile{Name: name, Layers: slices.Clone(t.baseLayers(name))}
	m.Layers = append(m.Layers, &PageFile{index: t.pages.indexOf(name)})
	if delta != nil {
		m.Layers = append(m.Layers, &PageFile{index: delta})
	}
	var indexes []*pageIndex
	for _, l := range m.Layers {
		indexes = append(indexes, l.index)
	}
	m.extents = stored(overlay(indexes, 0))
	return m
}

// Receive reads the peer's delta and assembles the checkpoint. Each page is verified before it is kept, and the whole
// checkpoint, including reused pages, before Receive returns. admit is called with the manifest before any page is
// read, so that the caller can check its index, term and root. progress may be nil.
//
// After an error, received pages are kept for the next attempt. If a reused page is corrupt, its checkpoint is
// quarantined and the next attempt does not use it.
func (t *Transfer) Receive(r io.Reader, admit func(*Manifest) error, progress func(Progress)) error {
	if t.sink != nil {
		return errors.New("receive checkpoint: the transfer has been used")
	}

	d := &deltaReader{r: r, progress: progress}
	m, err := d.manifest()
	if err == nil {
		err = t.admit(m, admit)
	}
	if err != nil {
		return err
	}

	if t.sink, err = t.store.newTransferSink(m); err != nil {
		return err
	}
	err = t.pages.retain(m)
	if err == nil {
		// The page log is flushed after an error too, so that the next attempt has these pages.
		err = errors.Join(t.assemble(d, m), t.pages.flush())
	}
	if err == nil {
		err = t.verify()
	}

	d.report()
	if err != nil {
		return errors.Join(fmt.Errorf("receive checkpoint: %w", err), t.sink.Cancel())
	}
	return nil
}

// verify opens the assembled checkpoint and reads all of it.
func (t *Transfer) verify() error {
	c, err := openFolder(t.store.fs, t.sink.temp)
	if err != nil {
		return err
	}
	if _, err = verify(t.store.fs, c, t.store.config.Hashing); err != nil {
		return errors.Join(t.blameBase(err), c.Close())
	}
	t.result = c
	return nil
}

// blameBase quarantines the base checkpoint if the corruption is in one of its files.
func (t *Transfer) blameBase(err error) error {
	var d *Damage
	if !errors.As(err, &d) || t.base == nil {
		return err
	}
	for _, m := range t.base.Memories {
		for _, l := range m.Layers {
			if l.Entry.Name() == filepath.Base(d.File) {
				return t.store.blame(t.base.ID, err)
			}
		}
	}
	return err
}

// newTransferSink returns the Sink in whose temporary folder a transfer assembles its checkpoint. That Sink is never
// published: the one that raft creates later takes over the folder (see Sink.redeem).
func (s *Store) newTransferSink(m *Manifest) (*Sink, error) {
	k := &Sink{store: s, temp: join(s.config.Dir, layout.TempPrefix+"transfer"), raft: *m,
		linked: map[string]bool{}, surveyed: surveyed{}}
	if err := removeAll(s.fs, k.temp); err != nil {
		return nil, fmt.Errorf("receive checkpoint: %w", err)
	}
	if err := s.fs.Mkdir(k.temp); err != nil {
		return nil, fmt.Errorf("receive checkpoint: %w", err)
	}
	return k, nil
}

func (t *Transfer) admit(m *Manifest, admit func(*Manifest) error) error {
	if len(m.trees()) > 0 {
		return errors.New("the manifest names tree files, a transfer has none")
	}
	if n := m.bytes(); n > t.store.config.MaxBytes {
		return fmt.Errorf("checkpoint of %d bytes, at most %d are accepted", n, t.store.config.MaxBytes)
	}
	if err := t.store.admits(m); err != nil {
		return err
	}
	return admit(m)
}

// assemble writes the received checkpoint's folder.
func (t *Transfer) assemble(d *deltaReader, m *Manifest) error {
	local := *m
	local.Memories = nil
	if err := t.table(d, m); err != nil {
		return err
	}
	for _, e := range m.Memories {
		layers, err := t.memory(d, e)
		if err != nil {
			return fmt.Errorf("memory %q: %w", e.Name, err)
		}
		e.Layers = layers
		local.Memories = append(local.Memories, e)
	}

	// The base's files come last. Copying them can take long, and the peer times out if its delta is not read.
	for i := range local.Memories {
		e := &local.Memories[i]
		base := t.baseLayers(e.Name)
		if len(base) == 0 {
			continue
		}
		reused, err := t.sink.reuseLayers(t.base.Dir, base, t.sink.linkOrCopy)
		if err != nil {
			return fmt.Errorf("memory %q: %w", e.Name, err)
		}
		e.Layers = append(reused, e.Layers...)
	}
	return t.sink.writeManifest(&local)
}

// table receives the state table in chunks, since it may be large.
func (t *Transfer) table(d *deltaReader, m *Manifest) error {
	f, err := t.store.fs.Create(join(t.sink.temp, tableName))
	if err != nil {
		return err
	}

	sum := sha256.New()
	sum.Write([]byte(tableContext))
	for off := uint64(0); off < m.TableBytes && err == nil; {
		var b []byte
		b, err = d.bytes(min(m.TableBytes-off, batchPages*PageSize), "table")
		if err == nil {
			sum.Write(b)
			_, err = f.WriteAt(b, int64(off))
			off += uint64(len(b))
		}
	}

	if err == nil && Digest(sum.Sum(nil)) != m.TableDigest {
		err = d.fault("SHA-256 of the table is not the manifest's")
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// memory receives the delta for one memory, verifies its pages and adds them to the page log. It then writes the
// memory's new layer, if it needs one, and returns it.
func (t *Transfer) memory(d *deltaReader, e MemoryEntry) ([]FileEntry, error) {
	delta, err := d.index(e, t.combine(e.Name, nil).Len())
	if err != nil {
		return nil, err
	}

	// The page hashes are checked against the manifest first, and then each page against its hash.
	whole := t.combine(e.Name, delta)
	if err := d.matches(whole, e); err != nil {
		return nil, err
	}

	for position := range delta.pages {
		b, err := d.bytes(PageSize, fmt.Sprintf("pages of memory %q", e.Name))
		if err != nil {
			return nil, err
		}
		hash := delta.hash(position)
		if fault := checkPage(b, t.store.config.Hashing.Page(b), hash); fault != "" {
			return nil, d.fault("page %d %s", delta.page(position), fault)
		}
		if err := t.pages.add(e.Name, delta.page(position), Page{hash, b}); err != nil {
			return nil, err
		}
		d.pages++
	}
	return t.writeTop(e, delta)
}

// writeTop writes the layer that goes above the base checkpoint's: one page file with the pages from the page log and
// the zero ranges of delta. It returns no layer if there are neither.
func (t *Transfer) writeTop(e MemoryEntry, delta *pageIndex) ([]FileEntry, error) {
	// All pages that are not in the base are in the log by now.
	if err := t.pages.flush(); err != nil {
		return nil, err
	}
	top := overlay([]*pageIndex{t.pages.indexOf(e.Name), delta.zeroOnly()}, 0)
	if len(t.baseLayers(e.Name)) == 0 { // the new file is a base, which has no ranges of zeros
		top = stored(top)
	}
	if len(top) == 0 {
		return nil, nil
	}

	w, err := newPageFileWriter(t.sink)
	if err != nil {
		return nil, err
	}
	for _, x := range top {
		if err := t.copyTop(w, e.Name, x); err != nil {
			return nil, abort(w, err)
		}
	}
	f, err := w.finish(t.sink.raft.Index)
	if err != nil {
		return nil, err
	}
	return []FileEntry{f}, nil
}

func (t *Transfer) copyTop(w *pageFileWriter, name string, x extent) error {
	for page := x.first; page < x.end(); page++ {
		if x.zero {
			if err := w.addZero(page); err != nil {
				return err
			}
			continue
		}
		p, err := t.pages.read(name, page)
		if err != nil {
			return err
		}
		if err := w.add(page, p); err != nil {
			return err
		}
	}
	return nil
}

// zeroOnly returns the index with only its zero ranges.
func (x *pageIndex) zeroOnly() *pageIndex {
	z := &pageIndex{zeros: x.zeros}
	for _, r := range x.ranges {
		if r.zero {
			z.ranges = append(z.ranges, pageRange{first: r.first, count: r.count, zero: true})
		}
	}
	return z
}

// Close ends the transfer. It deletes the received pages if the checkpoint was published, and otherwise keeps them for
// another attempt.
func (t *Transfer) Close() error {
	var errs []error
	if t.result != nil {
		errs = append(errs, t.result.Close())
	}
	if t.redeemed() {
		errs = append(errs, t.pages.remove())
	}
	if t.sink != nil {
		errs = append(errs, t.sink.Cancel()) // does nothing if raft's Sink has taken over the folder
	}
	t.store.unpin(t.base)
	errs = append(errs, t.pages.close())
	t.store.endTransfer()
	return errors.Join(errs...)
}

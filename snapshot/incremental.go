package snapshot

import "iter"

// sparePages is the number of unchanged pages, over all memories, that a checkpoint may write again. That lets a small
// memory be rewritten as one file instead of gaining an overlay. These pages take most of the 64 KiB of overhead that a
// checkpoint is allowed (see doc.go).
const sparePages = 12

// base returns the newest valid checkpoint, whose files the next one will share, or nil if there is none or it cannot
// be read. Corrupt checkpoints that it meets are quarantined. The result has page indexes but no open page files (see
// survey.go). It is protected from removal until unpin is called.
func (s *Store) base() *Checkpoint {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.newestFirstLocked() {
		id := p.name.String()
		c, err := s.openFolder(p.name, surveyFolder)
		if err == nil {
			s.pins[id]++
			return c
		}
		if !IsDamage(err) || s.quarantineLocked(id, err) != nil {
			return nil // the disk is failing; writing a full checkpoint will report it
		}
	}
	return nil
}

// unpin releases a base checkpoint, so that it can be removed.
func (s *Store) unpin(c *Checkpoint) {
	if c == nil {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.pins[c.ID]--
	if s.pins[c.ID] == 0 {
		delete(s.pins, c.ID)
	}
	_ = c.Close() // its files were only read, so the error does not matter
}

// writeMemory writes one memory of a new checkpoint and returns its layers. The second argument is the previous
// checkpoint, or nil. If possible, it hard-links the memory's files from there and writes only the dirty pages, as a
// new overlay. Otherwise it writes the whole memory as one file.
func (k *Sink) writeMemory(mem Memory, before *Checkpoint) ([]FileEntry, error) {
	var old *MemoryFile
	if before != nil {
		old = before.Memory(mem.Name)
	}
	if old == nil || len(old.Layers) == 0 || len(old.Layers) == MaxLayers {
		return k.writeBase(mem)
	}

	// If few pages are unchanged, a new base costs hardly more than an overlay, and leaves one file instead of many.
	changes, total := collectChanges(mem, old)
	var rest uint64 // unchanged pages, which a new base file would write again
	if n := countStored(changes); total > n {
		rest = total - n
	}
	if rest <= k.spare {
		k.spare -= rest
		return k.writeBase(mem)
	}

	layers, err := k.reuseLayers(before.Dir, old.Layers, k.store.fs.Link)
	if err != nil {
		return k.writeBase(mem) // linking failed: the file system has no hard links, or too many to this file
	}
	if len(changes) == 0 {
		return layers, nil
	}

	e, err := k.writeOverlay(changes)
	if err != nil {
		return nil, err
	}
	return append(layers, e), nil
}

// change is a page that differs from the previous checkpoint.
type change struct {
	page uint64
	Page // Bytes is nil if the page became zero
}

// collectChanges returns the pages of mem that differ from old, the same memory in the previous checkpoint, in
// ascending order. It also returns mem's total number of non-zero pages. It uses mem.Changes if those are relative to
// old's root, and otherwise compares page hashes.
func collectChanges(mem Memory, old *MemoryFile) (changes []change, pages uint64) {
	seq := compareHashes(mem, old)
	if mem.Changes != nil && mem.SinceRoot == old.Root {
		seq = mem.Changes
	}

	index := &pageIndex{}
	for page, p := range seq {
		changes = append(changes, change{page, p})
		hash := &p.Hash
		if p.Bytes == nil {
			hash = nil
		}
		if index.add(page, hash) != nil {
			break // out of order: the overlay's writer will report it
		}
	}

	// Count the pages by stacking the changes on the old layers, without visiting the unchanged ones.
	indexes := []*pageIndex{}
	for _, l := range old.Layers {
		indexes = append(indexes, l.index)
	}
	pages, _ = flatSize(stored(overlay(append(indexes, index), 0)))
	return changes, pages
}

// compareHashes yields the pages that differ between the memory and the previous checkpoint.
func compareHashes(mem Memory, old *MemoryFile) iter.Seq2[uint64, Page] {
	return func(yield func(uint64, Page) bool) {
		next, stop := iter.Pull2(old.Pages())
		defer stop()

		// Both lists ascend. A page that only the old one has, has become zero.
		was, ref, more := next()
		for page, p := range mem.Pages {
			for ; more && was < page; was, ref, more = next() {
				if !yield(was, Page{}) {
					return
				}
			}

			same := more && was == page && old.Hash(ref) == p.Hash
			if more && was == page {
				was, ref, more = next()
			}
			if !same && !yield(page, p) {
				return
			}
		}

		for ; more; was, ref, more = next() {
			if !yield(was, Page{}) {
				return
			}
		}
	}
}

func countStored(changes []change) (n uint64) {
	for _, c := range changes {
		if c.Bytes != nil {
			n++
		}
	}
	return n
}

func (k *Sink) writeOverlay(changes []change) (FileEntry, error) {
	w, err := k.newPageFile()
	if err != nil {
		return FileEntry{}, err
	}
	for _, c := range changes {
		if c.Bytes == nil {
			err = w.addZero(c.page)
		} else {
			err = w.add(c.page, c.Page)
		}
		if err != nil {
			return FileEntry{}, abort(w, err)
		}
	}
	return w.finish(k.raft.Index)
}

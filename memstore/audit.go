//go:build cgo

package memstore

import (
	"cmp"
	"runtime/debug"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Audit compares the live memory's pages [from, from+n) with the committed version, byte for byte. It finds
// writes that the tracker missed, since it does not rely on the kernel's dirty bits. Pages beyond the memory's end are
// ignored. Pages that were mapped only for the audit are unmapped again, provided that from and n are multiples of
// AuditSlice.
//
// A page that is mapped from a checkpoint file must also match its hash, since the comparison has that file on both
// sides.
//
// Audit returns a *MismatchError for a difference, and a *pagetrie.Unreadable for a corrupt or truncated checkpoint
// file. After either, the Memory is unusable. No message may be running.
func (m *Memory) Audit(from PageIndex, n PageCount) error {
	m.hold()
	defer m.letGo()
	if err := m.want(idle, "Audit"); err != nil {
		return err
	}
	start := min(PageCount(from), m.tracked)
	for end := start + min(n, m.tracked-start); start < end; start += AuditSlice {
		a := auditor{m: m}
		slice := PageRun{uint32(start), uint32(min(start+AuditSlice, end))}
		err := m.between.inspect(slice, a.read)
		if err == nil && a.err == nil {
			err = a.verifyMapped(slice)
		}
		a.unmapFiles()

		// A truncated file explains any mismatch, for which the tracker is then not to blame.
		if err = cmp.Or(m.checkFiles(), a.err, err); err != nil {
			return m.fail("audit", err)
		}
	}
	return nil
}

// AuditExpiring is like Audit, but checks only the pages that the last message wrote and that the next Begin will
// discard. It is the last chance to check them. Only the signal-driven trackers have such pages, since they map the
// memory afresh from the version for every message.
func (m *Memory) AuditExpiring() error {
	m.hold()
	defer m.letGo()
	if err := m.want(idle, "AuditExpiring"); err != nil {
		return err
	}
	a := auditor{m: m}
	for _, r := range m.expiring {
		a.read(r)
	}
	if a.err != nil {
		return m.fail("audit", cmp.Or(m.checkFiles(), a.err))
	}
	return nil
}

// auditor compares live pages with those in the version's trie. To be an independent check, it uses neither
// Memory.handles nor Commit's comparison code.
type auditor struct {
	m     *Memory
	err   error    // the first mismatch or error
	slabs []uint32 // the Store's slabs that the audit has read
}

func (a *auditor) read(r PageRun) {
	if a.err == nil {
		a.err = a.compareRun(r)
		a.m.stats.Audited += uint64(r.pages())
	}
}

func (a *auditor) compareRun(r PageRun) (err error) {
	defer pagetrie.CatchUnreadable(&err)
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	next := r.Start
	zeroUntil := func(end uint32) (err error) {
		for ; next < end && err == nil; next++ {
			err = a.comparePage(next, 0)
		}
		return err
	}
	for page, h := range a.m.version.Pages.Range(uint64(r.Start), uint64(r.End)) {
		if err := cmp.Or(zeroUntil(uint32(page)), a.comparePage(uint32(page), h)); err != nil {
			return err
		}
		next++
	}
	return zeroUntil(r.End)
}

// comparePage compares a live page with the page behind h, or with zeros if h is 0.
func (a *auditor) comparePage(i uint32, h pagetrie.Value) (err error) {
	defer a.catchFault(i, h, &err)
	s := a.m.store
	live, stored := a.m.page(i), zeroPage[:]
	if h != 0 {
		stored = s.arena.slotBytes(s.check(h))
		a.noteSlab(slotOf(h))
	}
	if pageEqual(live, stored) {
		return nil
	}
	if b, at := s.placeOf(h); b != nil && b.hash != nil && HashPage(stored) != b.hash(at) {
		return &pagetrie.Unreadable{Err: b.corruptionError(at)}
	}
	at := 0
	for at < PageSize-1 && live[at] == stored[at] {
		at++
	}
	return &MismatchError{Page: PageIndex(i), Offset: at, Live: live[at], Stored: stored[at]}
}

// verifyMapped checks the version's mapped pages in r against their hashes. r has at most AuditSlice pages.
func (a *auditor) verifyMapped(r PageRun) (err error) {
	s := a.m.store
	if s.mapped.Load() == 0 {
		return nil
	}

	defer pagetrie.CatchUnreadable(&err)
	handles := make([]pagetrie.Value, 0, AuditSlice)
	for _, h := range a.m.version.Pages.Range(uint64(r.Start), uint64(r.End)) {
		handles = append(handles, h)
	}
	pages := s.mappedPages(handles)
	for _, p := range pages {
		a.noteSlab(p.slot())
	}
	s.mustMatchHashes(pages)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.audited += uint64(len(pages))
	return nil
}

// noteSlab records that the audit reads the page in a slot, for unmapFiles.
func (a *auditor) noteSlab(slot uint32) {
	if slab := slot >> chunkShift; len(a.slabs) == 0 || a.slabs[len(a.slabs)-1] != slab {
		a.slabs = append(a.slabs, slab)
	}
}

// catchFault must be deferred while page i, with handle h, is read. If the page is mapped from a truncated or
// unreadable checkpoint file, the read raises SIGBUS; catchFault recovers the panic and stores an error in *err.
func (a *auditor) catchFault(i uint32, h pagetrie.Value, err *error) {
	if p := recover(); p != nil {
		*err = a.m.faultError(p, i, h)
	}
}

// unmapFiles releases the checkpoint pages that the audit read through the Store, so that they do not stay resident.
// The mappings are read-only and shared, so the next access maps the same bytes again. Errors are ignored: the pages
// then just stay resident.
func (a *auditor) unmapFiles() {
	s := a.m.store
	s.mu.Lock()
	a.slabs = slices.DeleteFunc(a.slabs, func(slab uint32) bool {
		b := s.slabs[slab].file
		// Skip a file that was copied, not mapped: MADV_DONTNEED would zero its pages.
		return b == nil || b.file == nil
	})
	s.mu.Unlock()
	slices.Sort(a.slabs)
	for _, slab := range slices.Compact(a.slabs) {
		_ = madviseRaw(s.arena.slabAddr(slab), slabBytes, unix.MADV_DONTNEED)
	}
}

package memstore

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// CheckFiles returns a *pagetrie.Unreadable if another process has truncated a mapped checkpoint file, even if the file
// has its bytes again. The Store's memories may then lack their newest writes, but its versions have them all.
//
// Commit and Rollback make this check for the files of their memory, and Scrub for all. It reads one word of each file.
func (s *Store) CheckFiles() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return checkCanaries(s.mappedFilesLocked())
}

// mappedFilesLocked returns the checkpoint files that are mapped, and not copied.
func (s *Store) mappedFilesLocked() (files []*backing) {
	for i := range s.slabs {
		if b := s.slabs[i].file; b != nil && b.file != nil && b.firstSlab == uint32(i) {
			files = append(files, b)
		}
	}
	return files
}

// checkCanaries returns an error if one of the files was truncated. None may be closed meanwhile.
func checkCanaries(files []*backing) error {
	for _, b := range files {
		if b.canary.isLost() {
			return &pagetrie.Unreadable{Err: b.truncationError()}
		}
	}
	return nil
}

// wasTruncated reports whether the file has lost its end since it was mapped. Unlike the canary alone, it also notices
// a truncation that is under way: the kernel sets the new size before it discards any page.
func (b *backing) wasTruncated() bool {
	if b.file == nil {
		return false
	}
	if info, err := b.file.Stat(); err == nil && info.Size() < b.off+int64(b.pages.Bytes()) {
		return true
	}

	// A scrub holds no pin, so the file may be closed at any time.
	b.closing.Lock()
	defer b.closing.Unlock()
	return b.canary.isLost()
}

// truncationError does not come from PageArea.Damaged, which would quarantine the checkpoint. The other process may be
// about to complete the file, and a single replica has no other copy.
func (b *backing) truncationError() error {
	return fmt.Errorf("another process has truncated or overwritten %s, which is mapped into memory; "+
		"restart the replica when that process has ended, and it replays its log", b.name)
}

// close releases the canary and the descriptor. The file was only read, so no error matters.
func (b *backing) close() {
	b.closing.Lock()
	defer b.closing.Unlock()
	b.canary.free()
	_ = b.file.Close()
}

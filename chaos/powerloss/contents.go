//go:build linux && amd64

package powerloss

import (
	"errors"
	"maps"
	"math/rand/v2"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

const (
	sectorBytes = 512  // a disk writes this much atomically
	blockBytes  = 4096 // an unsynced append survives in multiples of this size
)

type editKind int

const (
	// write changes sectors in the page cache, which reach the disk in any order.
	write editKind = iota
	// syncedWrite is a write that is already durable, as with O_DSYNC, although earlier edits may not be.
	syncedWrite
	// remap changes the file's size or which disk blocks it uses, as truncate and fallocate do. The file system's
	// journal makes such changes atomic and keeps them in order.
	remap
)

// edit is an unsynced change of a file, with the data to undo it.
type edit struct {
	extent
	kind       editKind
	sizeBefore int64
	old        []byte // the sectors of the extent before the change, as far as the file reached
}

// prepare returns an edit of kind write for the extent e, with a copy of the sectors that it will overwrite. It must be
// called before the file changes.
func (n *node) prepare(e extent) edit {
	change := edit{extent: e, sizeBefore: n.size()}
	from, to := change.sectors(change.sizeBefore)
	change.old = make([]byte, max(min(to*sectorBytes, change.sizeBefore)-from*sectorBytes, 0))
	for rest, at := change.old, from*sectorBytes; len(rest) > 0; {
		got, err := unix.Pread(n.fd, rest, at)
		if got <= 0 {
			n.disk.fail(errors.Join(errors.New("a file could not be read before a change"), err))
			break
		}
		rest, at = rest[got:], at+int64(got)
	}
	return change
}

// sectors returns the numbers [from, to) of the sectors that the edit touches. It omits those that lie beyond the end
// of a file of the given size.
func (e *edit) sectors(size int64) (from, to int64) {
	from = e.offset / sectorBytes
	if e.length == 0 {
		return from, from
	}
	return from, max(from, (min(e.end(), size)+sectorBytes-1)/sectorBytes)
}

// oldSector returns the former contents of a sector of the edit. Missing bytes are zeros.
func (e *edit) oldSector(sector int64) []byte {
	rest := e.old[min((sector-e.offset/sectorBytes)*sectorBytes, int64(len(e.old))):]
	return rest[:min(len(rest), sectorBytes)]
}

// remains describes a file after a power loss, as the difference from its current contents.
type remains struct {
	size    int64
	sectors map[int64][]byte // the contents to restore, by sector number
	settled map[int64]bool   // sectors in which a write survives, so that earlier edits are not undone there
	loss    Loss
}

// tear decides which of a file's unsynced edits survive a power loss, at random from r. size is the file's current
// size. If r is nil, everything that can be lost is lost.
func tear(edits []edit, size int64, r *rand.Rand) *remains {
	left := &remains{sectors: map[int64][]byte{}, settled: map[int64]bool{}}
	var journaled int
	journaled, left.size = chooseSize(edits, size, r)
	for i, e := range slices.Backward(edits) {
		keep := func() bool { return false }
		switch {
		case e.kind == syncedWrite, e.kind == remap && i < journaled:
			keep = func() bool { return true }
		case e.kind == remap:
			// The remap is lost, and with it later writes to its extent: their blocks are not part of the file on disk.
			for s, to := e.sectors(left.size); s < to; s++ {
				delete(left.settled, s)
			}
		case r != nil:
			keepInTwo := r.IntN(3) // the write is lost, torn or kept
			keep = func() bool { return r.IntN(2) < keepInTwo }
		}
		left.undo(&e, keep, i >= journaled && size != e.sizeBefore)
		size = e.sizeBefore
	}
	return left
}

// undo records in left the former contents of the sectors that e changed, and counts e as lost or torn accordingly. A
// sector is spared if it is in left.settled. Otherwise keep decides: if it returns true, the sector is spared and added
// to left.settled. cut is true if the edit's change of the file size is lost.
func (left *remains) undo(e *edit, keep func() bool, cut bool) {
	kept, lost := false, cut
	for s, to := e.sectors(left.size); s < to; s++ {
		if left.settled[s] = left.settled[s] || keep(); left.settled[s] {
			kept = true
		} else {
			left.sectors[s], lost = e.oldSector(s), true
		}
	}
	if lost && kept {
		left.loss.Torn++
	} else if lost {
		left.loss.Lost++
	}
}

// chooseSize decides how many of a file's unsynced edits, oldest first, have had their metadata committed by the file
// system's journal, and returns that number and the resulting file size. now is the current size. If r is nil, it
// chooses as few as possible.
func chooseSize(edits []edit, now int64, r *rand.Rand) (journaled int, size int64) {
	remapped := false
	for i, e := range edits {
		remapped = remapped || e.kind == remap
		// A synced write that depends on a new size or block map also makes the metadata of earlier edits durable.
		if e.kind == syncedWrite && (remapped || e.end() > edits[0].sizeBefore) {
			journaled = i + 1
		}
	}
	if r != nil {
		if journaled += r.IntN(len(edits) - journaled + 1); r.IntN(2) == 0 {
			journaled = len(edits)
		}
	}
	sizeBefore := func(i int) int64 {
		if i >= len(edits) {
			return now
		}
		return edits[i].sizeBefore
	}
	size = sizeBefore(journaled)
	if next := sizeBefore(journaled + 1); r != nil && next > size && edits[journaled].kind == write {
		if partial := (size + r.Int64N(next-size)) / blockBytes * blockBytes; partial > edits[journaled].offset {
			size = max(size, partial)
		}
	}
	return journaled, size
}

// undoEdits applies a power loss to a regular file.
func (n *node) undoEdits(r *rand.Rand) (Loss, error) {
	info := n.stat()
	left := tear(n.edits, info.Size, r)
	if len(left.sectors) == 0 && left.size == info.Size {
		return left.loss, nil
	}
	if err := unix.Fchmod(n.fd, 0o600); err != nil { // checkpoint files are read-only
		return Loss{}, err
	}
	f, err := os.OpenFile(n.handle(), os.O_WRONLY, 0)
	if err != nil {
		return Loss{}, err
	}
	for _, s := range slices.Sorted(maps.Keys(left.sectors)) {
		var sector [sectorBytes]byte
		copy(sector[:], left.sectors[s])
		if _, err = f.WriteAt(sector[:], s*sectorBytes); err != nil {
			break
		}
	}
	return left.loss, errors.Join(err, f.Truncate(left.size), f.Close(), unix.Fchmod(n.fd, info.Mode&permissions))
}

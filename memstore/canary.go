//go:build cgo

package memstore

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// canary detects the truncation of a mapped checkpoint file.
//
// A truncation discards even the written pages of the file's private mappings, from the new end on (unmap_mapping_range
// in Linux's mm/memory.c). If the file is then written again, as by cp, a memory shows the bytes of the checkpoint in
// place of its later writes. No tracker and no hash notices that, and the file's times can be restored.
//
// The canary is a written private copy of the file's last page, so every such truncation discards it too. A memory can
// show old bytes only after the truncation has ended. So if the canary is intact after a read, that read was valid.
type canary struct {
	page []byte // nil if the file is not mapped
	word uint64 // the first word of page, which differs from the file's
}

// plantCanary creates the canary of a mapped file.
func (b *backing) plantCanary() error {
	if b.file == nil {
		return nil
	}

	last := b.pages - 1
	offset := b.off + int64(last.Bytes())
	page, err := unix.Mmap(int(b.file.Fd()), offset, PageSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE)
	if err != nil {
		return mapError("mmap", 0, PageSize, err)
	}

	c := canary{page: page}
	if faults(c.mark) {
		c.free()
		return b.corruptionError(last)
	}
	b.canary = c
	return nil
}

func (c *canary) mark() {
	c.word = ^binary.NativeEndian.Uint64(c.page)
	binary.NativeEndian.PutUint64(c.page, c.word)
}

// isLost reports whether a truncation has discarded the canary. It makes no system call.
func (c *canary) isLost() (lost bool) {
	if c.page == nil {
		return false
	}
	isShort := faults(func() { lost = binary.NativeEndian.Uint64(c.page) != c.word })
	return isShort || lost
}

func (c *canary) free() {
	if c.page != nil {
		_ = unix.Munmap(c.page) // it fails only for an invalid range
		c.page = nil
	}
}

// checkFiles is like Store.CheckFiles, for the files that the memory maps. The layout keeps them open, so it needs no
// lock.
func (m *Memory) checkFiles() error {
	if m.extents == 0 {
		return nil
	}
	return checkCanaries(m.layout.files)
}

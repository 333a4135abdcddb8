package bitrot

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"

	"github.com/lockstep-raft/lockstep/snapshot"
)

// Bit is one bit of a page in a file of an open checkpoint.
type Bit struct {
	// File describes the page file.
	File fs.FileInfo

	layer    *snapshot.PageFile
	memory   string
	page     uint64 // within the memory
	position uint64 // of the page within the file
	number   int64  // of the bit within the page
}

func (b Bit) offset() int64 {
	return b.layer.DataOffset + int64(b.position)*snapshot.PageSize + b.number/8
}

func (b Bit) String() string {
	return fmt.Sprintf("a flipped bit in page %d of %s, at byte %d of %s", b.page, b.memory, b.offset(), b.File.Name())
}

// Choose returns a random bit of a page that the checkpoint takes from an eligible file, or false if there is none.
// Each memory with such pages is equally likely. A file without a descriptor is never mapped, and is left out.
func Choose(c *snapshot.Checkpoint, eligible func(fs.FileInfo) bool, r *rand.Rand) (Bit, bool) {
	for _, i := range r.Perm(len(c.Memories)) {
		memory := c.Memories[i]
		files := make([]fs.FileInfo, len(memory.Layers))
		for k, layer := range memory.Layers {
			if file, err := layer.File.Stat(); err == nil && eligible(file) {
				files[k] = file
			}
		}
		if bit, found := chooseIn(memory, files, r); found {
			return bit, true
		}
	}
	return Bit{}, false
}

// chooseIn picks uniformly among the memory's pages in the layers whose entry in files is not nil.
func chooseIn(memory *snapshot.MemoryFile, files []fs.FileInfo, r *rand.Rand) (bit Bit, found bool) {
	var seen uint64
	memory.Extents(func(page uint64, at snapshot.PageRef, count uint64) bool {
		if files[at.Layer] == nil {
			return true
		}
		seen += count
		if i := r.Uint64N(seen); i < count {
			bit = Bit{File: files[at.Layer], layer: memory.Layers[at.Layer], memory: memory.Name,
				page: page + i, position: at.Position + i, number: r.Int64N(8 * snapshot.PageSize)}
		}
		return true
	})
	return bit, seen > 0
}

// Open opens the bit's file for Flip, through Linux's /proc: a replica keeps mapping a file after it has removed the
// checkpoint. The file's mode stays as it was, usually read-only.
func (b Bit) Open() (*os.File, error) {
	reader := b.layer.File
	if err := reader.Chmod(b.File.Mode() | 0o200); err != nil {
		return nil, err
	}
	defer func() { _ = reader.Chmod(b.File.Mode()) }() // a replica ignores the mode
	return os.OpenFile(fmt.Sprintf("/proc/self/fd/%d", reader.Fd()), os.O_RDWR, 0)
}

// Flip durably inverts the bit in the result of Open. A second call undoes the first.
func (b Bit) Flip(file *os.File) error {
	var value [1]byte
	if _, err := file.ReadAt(value[:], b.offset()); err != nil {
		return err
	}
	value[0] ^= 1 << (b.number % 8)
	if _, err := file.WriteAt(value[:], b.offset()); err != nil {
		return err
	}
	return file.Sync()
}

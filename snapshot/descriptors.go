package snapshot

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/lockstep-raft/lockstep/internal/host/hostlimit"
)

// An open checkpoint must stay readable after its folder is removed, but it may have more files than the process may
// keep open. So only a limited number of files keep their descriptors. The others are mapped, or read into memory if
// they are small, and then closed.
const (
	spareDescriptors = 512      // reserved for connections, the log, and the checkpoint being written
	maxHeldFiles     = 8192     // most files kept open; a restore maps each, which takes two kernel mappings
	maxMappedFiles   = 16384    // most files mapped and closed: a quarter of the default vm.max_map_count
	largeFileBytes   = 1 << 20  // smaller files may use only half of the descriptor budget
	smallFileBytes   = 16 << 10 // files up to this size are read into memory instead of mapped
)

// heldFiles and mappedFiles count the open and the mapped files of all checkpoints in the process.
var heldFiles, mappedFiles fileCount

type fileCount struct{ atomic.Int64 }

// take counts one more file, unless that would exceed the budget.
func (c *fileCount) take(budget int) bool {
	if c.Add(1) > int64(budget) {
		c.Add(-1)
		return false
	}
	return true
}

// retainFile returns a file with the contents of f that can stay open indefinitely: f itself while descriptors are
// plentiful, and otherwise a detachedFile. It takes ownership of f, even on error.
func retainFile(f File, size int64) (File, error) {
	o, ok := f.(*os.File)
	if !ok {
		return f, nil
	}
	budget := min((hostlimit.OpenFiles()-spareDescriptors)/4, maxHeldFiles) // restoring duplicates each descriptor
	if size < largeFileBytes {
		budget /= 2
	}
	if heldFiles.take(budget) {
		return &heldFile{File: o}, nil
	}
	defer o.Close() // the file was only read, so the error does not matter
	return detachFile(o, size)
}

// heldFile is an open file that counts in heldFiles.
type heldFile struct {
	*os.File
	closed atomic.Bool
}

func (f *heldFile) Close() error {
	if !f.closed.Swap(true) {
		heldFiles.Add(-1)
	}
	return f.File.Close()
}

// detachedFile is a read-only File that needs no file descriptor: its contents are mapped or were read into memory.
type detachedFile struct {
	info   fs.FileInfo
	mapped bool

	mu   sync.RWMutex // keeps Close from unmapping data during a read
	data []byte       // nil after Close
}

func detachFile(f *os.File, size int64) (File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, fmt.Errorf("open checkpoint file: %w", err)
	}
	if size > smallFileBytes && mappedFiles.take(maxMappedFiles) {
		data, err := mapFile(f, size)
		if err != nil {
			mappedFiles.Add(-1)
			return nil, fmt.Errorf("map checkpoint file %s: %w", f.Name(), err)
		}
		return &detachedFile{info: info, mapped: true, data: data}, nil
	}
	data := make([]byte, size)
	if err := readFull(f, f.Name(), data, 0); err != nil {
		return nil, err
	}
	return &detachedFile{info: info, data: data}, nil
}

// ReadAt implements io.ReaderAt. It returns EIO if the mapping faults, because the disk has failed or the file was
// truncated.
func (f *detachedFile) ReadAt(p []byte, off int64) (n int, err error) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	if f.data == nil {
		return 0, fs.ErrClosed
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if recover() != nil {
			n, err = 0, syscall.EIO
		}
	}()
	return bytes.NewReader(f.data).ReadAt(p, off)
}

func (f *detachedFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	data := f.data
	if f.data = nil; data == nil || !f.mapped {
		return nil
	}
	mappedFiles.Add(-1)
	return unmapFile(data)
}

func (f *detachedFile) WriteAt([]byte, int64) (int, error) { return 0, fs.ErrPermission }
func (f *detachedFile) Sync() error                        { return nil }
func (f *detachedFile) Stat() (fs.FileInfo, error)         { return f.info, nil }

// retain prepares a page file to stay open indefinitely. If descriptors are scarce, it replaces the open file with a
// detachedFile and sets p.File to nil. If it fails, the file is closed.
func (p *PageFile) retain() (err error) {
	if p.File == nil {
		return nil
	}
	p.file, err = retainFile(p.file, int64(p.Entry.Length))
	p.stored.file = p.file
	if _, held := p.file.(*heldFile); !held {
		p.File = nil
	}
	return err
}

// Contents returns the unverified bytes of the file. It works even if File is nil.
func (p *PageFile) Contents() io.ReaderAt { return p.file }

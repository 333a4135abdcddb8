//go:build linux && (amd64 || arm64)

package sandbox

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Linux copies a write to its cache page by page, and before each page it looks for a fatal signal and reserves space.
// So a kill or a full disk can end a write at the end of any page of the file. O_DIRECT bypasses that cache.

const (
	// maxStored limits the bytes that the supervisor copies for the program.
	maxStored = 16 << 20
	// shortWriteTimeout ends the wait for a shortened write, which may have failed instead.
	shortWriteTimeout = 2 * time.Second
)

var pageSize = int64(os.Getpagesize())

// pendingWrite is a write to the cache of a regular file, whose call waits for the supervisor.
type pendingWrite struct {
	// target has the file's descriptor as its first argument.
	target *request
	path   string
	// offset and length give the bytes that the call would write. fileSize is the size before it.
	offset, length, fileSize int64
	// read returns the first n bytes of the data.
	read func(n int64) ([]byte, error)
}

// pendingWrite describes a call in launcher.WriteCalls, or returns nil if that cannot be cut.
func (r *request) pendingWrite(index int, path string) *pendingWrite {
	var file unix.Stat_t
	target := r.as(r.call, r.args[index])
	offset, flags, err := target.descriptorState()
	writesToCache := err == nil && flags&unix.O_ACCMODE != unix.O_RDONLY && flags&unix.O_DIRECT == 0
	if !writesToCache || unix.Stat(target.descriptorFile(), &file) != nil {
		return nil
	}

	w := &pendingWrite{target: target, path: path, offset: offset, fileSize: file.Size}
	appends := flags&unix.O_APPEND != 0
	switch {
	case appends: // even pwrite does
		w.offset = file.Size
	case r.call == unix.SYS_PWRITE64, r.call == unix.SYS_PWRITEV:
		w.offset = int64(r.args[3])
	}

	switch r.call {
	case unix.SYS_WRITE, unix.SYS_PWRITE64:
		w.setBuffers(r, []buffer{{Address: r.args[1], Length: r.args[2]}})
	case unix.SYS_WRITEV, unix.SYS_PWRITEV:
		w.setBuffers(r, r.buffers())
	case unix.SYS_COPY_FILE_RANGE:
		if !appends { // or the call fails
			w.setCopy(r, file.Dev)
		}
	}
	if w.offset < 0 || w.length <= 0 {
		return nil
	}
	return w
}

// buffer is a struct iovec.
type buffer struct{ Address, Length uint64 }

// buffers returns the vector of writev, or nil if it is invalid.
func (r *request) buffers() []buffer {
	const maxBuffers = 1024 // UIO_MAXIOV
	if r.args[2] > maxBuffers {
		return nil
	}
	vector := make([]buffer, r.args[2])
	if r.decode(r.args[1], vector) != nil {
		return nil
	}
	return vector
}

// setBuffers takes the data from the program's memory.
func (w *pendingWrite) setBuffers(r *request, vector []buffer) {
	for _, b := range vector {
		w.length += int64(b.Length)
	}
	w.read = func(n int64) (data []byte, err error) {
		for _, b := range vector {
			part, err := r.memory(b.Address, min(b.Length, uint64(n)-uint64(len(data))))
			if err != nil {
				return nil, err
			}
			data = append(data, part...)
		}
		return data, nil
	}
}

// setCopy takes the data from the source of copy_file_range. It leaves the length 0 if that call may fail, as it does
// between most file systems.
func (w *pendingWrite) setCopy(r *request, device uint64) {
	var source unix.Stat_t
	from, flags, err := r.descriptorState()
	isReadable := err == nil && flags&unix.O_ACCMODE != unix.O_WRONLY && flags&unix.O_PATH == 0
	if !isReadable || unix.Stat(r.descriptorFile(), &source) != nil || source.Dev != device {
		return
	}
	if r.args[1] != 0 && r.decode(r.args[1], &from) != nil || r.args[3] != 0 && r.decode(r.args[3], &w.offset) != nil {
		return
	}

	w.length = min(int64(r.args[4]), source.Size-from)
	w.read = func(n int64) ([]byte, error) {
		f, err := os.Open(r.descriptorFile())
		if err != nil {
			return nil, err
		}
		defer f.Close()

		data := make([]byte, n)
		_, err = f.ReadAt(data, from)
		return data, err
	}
}

// tear returns Change.Tear. Saved logs depend on its conditions and on the place of its cut.
func (w *pendingWrite) tear() func() bool {
	isPlain := w.target.call == unix.SYS_WRITE || w.target.call == unix.SYS_PWRITE64
	if !isPlain || w.offset != w.fileSize || w.length <= pageSize {
		return nil
	}
	end := (w.offset + max(pageSize, min(w.length/2, maxStored))) / pageSize * pageSize
	return func() bool { return w.storeUpTo(end) }
}

// cuts returns the page ends inside the write that are not before an offset. cutAt gets the offset of one of them.
func (w *pendingWrite) cuts(from int64, cutAt func(end int64) bool) Cuts {
	first := (max(from, w.offset+1) + pageSize - 1) / pageSize
	last := (w.offset + min(w.length-1, maxStored)) / pageSize
	if first > last {
		return Cuts{}
	}
	cut := func(nth int) bool { return cutAt((first + int64(nth) - 1) * pageSize) }
	return Cuts{Count: int(last - first + 1), cut: cut}
}

// storeUpTo writes the data before an offset of the file, and reports whether it could.
func (w *pendingWrite) storeUpTo(end int64) bool {
	f, err := os.OpenFile(w.target.descriptorFile(), os.O_WRONLY, 0)
	if err != nil {
		return false
	}
	defer f.Close()

	// Meanwhile, another thread may have ended a write, or reused the descriptor for a file outside the folder.
	opened, _ := os.Readlink(fmt.Sprint("/proc/self/fd/", f.Fd()))
	if info, err := f.Stat(); err != nil || info.Size() != w.fileSize || opened != w.path {
		return false
	}

	data, err := w.read(end - w.offset)
	if err == nil {
		_, err = f.WriteAt(data, w.offset)
	}
	return err == nil
}

// shortenTo makes the kernel end the write at an offset after the file's end. It returns nil if it cannot.
// Otherwise the caller must let the call proceed, and call finish before it answers another.
//
// The supervisor cannot make this write itself, since that would not advance the program's descriptor.
func (w *pendingWrite) shortenTo(end int64) (finish func()) {
	thread := int(w.target.thread)
	var usual unix.Rlimit
	if unix.Prlimit(thread, unix.RLIMIT_FSIZE, nil, &usual) != nil {
		return nil
	}
	if unix.Prlimit(thread, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: uint64(end), Max: usual.Max}, nil) != nil {
		return nil
	}

	return func() {
		// The limit applies to all files, so it must last only until the kernel has read it.
		for until := time.Now().Add(shortWriteTimeout); time.Now().Before(until); time.Sleep(100 * time.Microsecond) {
			if info, err := os.Stat(w.path); err != nil || info.Size() >= end {
				break
			}
		}
		_ = unix.Prlimit(thread, unix.RLIMIT_FSIZE, &usual, nil) // the program may have ended
	}
}

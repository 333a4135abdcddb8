//go:build linux && amd64

package powerloss

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"golang.org/x/sys/unix"
)

// extent is a range of a file.
type extent struct{ offset, length int64 }

const (
	atPosition = -1            // as an offset: the descriptor's position
	toEnd      = math.MaxInt64 // as a length: up to the end of the file
)

func (e extent) end() int64 { return e.offset + min(e.length, toEnd-e.offset) }

// length returns the system call's argument number arg as a byte count, capped so that it fits an int64.
func (c *call) length(arg int) int64 { return int64(min(c.Args[arg], toEnd)) }

// vectorLength returns the total length of the buffers of writev.
func (c *call) vectorLength() (total int64) {
	const most, size = 1024, 16 // IOV_MAX, and struct iovec
	vector := make([]byte, min(c.Args[2], most)*size)
	c.Read(c.Args[1], vector)
	for buffer := range slices.Chunk(vector, size) {
		total += int64(min(binary.LittleEndian.Uint64(buffer[8:]), math.MaxInt32)) // the kernel's limit for a call
	}
	return total
}

// regularFile returns the watched regular file that path leads to, or nil. If the calling process has called Trust, its
// changes need no tracking: regularFile then marks the file's contents as durable and returns nil.
func (c *call) regularFile(path string) *node {
	n := c.model.node(path)
	if n == nil || n.kind != unix.S_IFREG {
		return nil
	}
	if c.trusted() {
		n.edits = nil
		return nil
	}
	return n
}

// write handles a write of the range e to the file descriptor in argument number arg, by recording how to undo it. rwf
// holds the RWF_* flags of pwritev2, or 0 for other system calls.
func (c *call) write(arg int, e extent, rwf uint64) {
	const noAppend = 0x20 // RWF_NOAPPEND
	n := c.regularFile(c.file(arg))
	if n == nil || e.length == 0 || e.offset < atPosition {
		return
	}
	position, flags, err := c.status(arg)
	n.disk.fail(err)
	switch {
	case flags&unix.O_APPEND != 0 && rwf&noAppend == 0, rwf&unix.RWF_APPEND != 0: // even for pwrite
		e.offset = n.size()
	case e.offset == atPosition:
		e.offset = position
	}
	change := n.prepare(e)
	if flags&unix.O_DSYNC == 0 && rwf&(unix.RWF_DSYNC|unix.RWF_SYNC) == 0 { // O_SYNC includes the bit O_DSYNC
		n.edits = append(n.edits, change) // if the call fails, undoing it changes nothing
		return
	}
	c.onSuccess(func(written int64) {
		if written > 0 && len(n.edits) > 0 {
			change.kind, change.length = syncedWrite, written
			n.edits = append(n.edits, change)
		}
	})
}

func (c *call) copyRange() {
	e := extent{atPosition, c.length(4)}
	if c.Args[3] != 0 {
		e.offset = int64(c.word(c.Args[3]))
	}
	c.write(2, e, 0)
}

// remap handles a call that changes a file's size, or which blocks hold the extent e.
func (c *call) remap(path string, e extent) {
	n := c.regularFile(path)
	if n == nil || e.offset < 0 || e.length < 0 {
		return
	}
	change := n.prepare(e)
	change.kind = remap
	c.onSuccess(func(int64) { n.edits = append(n.edits, change) })
}

func (c *call) fallocate() {
	e := extent{int64(c.Args[2]), int64(c.Args[3])}
	switch uint32(c.Args[1]) &^ unix.FALLOC_FL_KEEP_SIZE {
	case 0, unix.FALLOC_FL_UNSHARE_RANGE:
		c.remap(c.file(0), extent{}) // only the size may change
	case unix.FALLOC_FL_PUNCH_HOLE, unix.FALLOC_FL_ZERO_RANGE:
		c.remap(c.file(0), e)
	case unix.FALLOC_FL_COLLAPSE_RANGE, unix.FALLOC_FL_INSERT_RANGE:
		c.remap(c.file(0), extent{e.offset, toEnd})
	default:
		c.refuse(c.file(0))
	}
}

func (c *call) ioctl() {
	const nonBlocking, closeOnExec, keepOnExec, fiemap = 0x5421, 0x5451, 0x5450, 0xc020660b
	switch request := uint32(c.Args[1]); request {
	case unix.FICLONE:
		c.remap(c.file(0), extent{0, toEnd})
	case unix.FICLONERANGE: // struct file_clone_range: source, its offset, length, offset
		e := extent{int64(c.word(c.Args[2] + 24)), int64(c.word(c.Args[2] + 16))}
		if e.length == 0 {
			e.length = toEnd
		}
		c.remap(c.file(0), e)
	case unix.TIOCINQ, unix.FS_IOC_GETFLAGS, nonBlocking, closeOnExec, keepOnExec, fiemap: // these change no file
	default:
		c.name = fmt.Sprintf("ioctl %#x", request)
		c.refuse(c.file(0))
	}
}

func (c *call) chmod(path string) {
	switch n := c.model.node(path); {
	case n == nil:
	case c.trusted():
		n.modes = nil
	default:
		n.modes = append(n.modes, n.stat().Mode&permissions)
	}
}

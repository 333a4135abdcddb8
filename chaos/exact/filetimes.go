//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"sort"
	"syscall"
	"time"
)

// The kernel stamps files with the real time. The scheduler records which real time belongs to which virtual time, and
// translates the results of the stat calls. A file's time is thus up to a millisecond behind the program's clock, as
// with the kernel's own coarse clock. The files on disk keep their real times.

// fileTick is the resolution of virtual file times, in nanoseconds.
const fileTick = uint64(time.Millisecond)

// fileClock maps the kernel's file times to virtual times.
type fileClock struct {
	clock *clock
	procs *processTable

	// marks is sorted by time.
	marks []fileMark
	// maybeChanged is set if a call other than a write may have changed a file or directory since the last mark.
	maybeChanged bool
	// openedForWriting is set once the program has opened a file for writing.
	openedForWriting bool
	// writes is the processes' total number of write calls at the last check.
	writes uint64

	// explicit is the set of times that the program has given to files, in seconds since 1970.
	explicit map[uint64]bool
}

// fileMark links the two clocks: a file that the kernel stamped at time real or later was changed at virtual time
// virtual or later. Both are in nanoseconds since 1970.
type fileMark struct{ real, virtual uint64 }

// fileTimeNow returns the timestamp that the kernel would give a file now. Since Linux 6.13, each call returns a new
// value, and no file gets an earlier stamp afterwards. On older kernels the value changes only at each timer interrupt.
func (c *clock) fileTimeNow() uint64 {
	var info syscall.Stat_t
	_ = syscall.Fchmod(c.fd, 0o600) // cannot fail on the clock's own file
	_ = syscall.Fstat(c.fd, &info)
	return uint64(info.Ctim.Nano())
}

// markFileTime adds a fileMark for the current virtual time, at most once per fileTick. It is called before a thread
// resumes. If files may have changed since the previous mark, it first waits for the kernel's timestamp to advance, so
// that those files stay before the new mark.
func (f *fileClock) markFileTime() {
	now := f.clock.now()
	if n := len(f.marks); n > 0 && now < f.marks[n-1].virtual+fileTick {
		return
	}

	// Two equal stamps mean that the kernel's file clock is coarse.
	before := f.clock.fileTimeNow()
	stamp := f.clock.fileTimeNow()
	if stamp == before && (len(f.marks) == 0 || f.changedFiles()) {
		for ; stamp == before; stamp = f.clock.fileTimeNow() {
			time.Sleep(100 * time.Microsecond)
		}
	}
	f.marks = append(f.marks, fileMark{stamp, now})
	f.maybeChanged = false
}

// changedFiles reports whether the program may have changed a file since the last fileMark was added.
func (f *fileClock) changedFiles() bool {
	if !f.openedForWriting {
		return f.maybeChanged
	}
	before := f.writes
	f.writes = 0
	for _, p := range f.procs.all {
		_, writes, _ := p.writeCounts()
		f.writes += writes
	}
	return f.maybeChanged || f.writes != before
}

// noteExplicitTimes handles a call of the utime family. It records the seconds of the two file times that the program
// sets, so that translate leaves those times unchanged.
func (f *fileClock) noteExplicitTimes(t *thread) {
	at, size := t.argument(1), uint64(16) // of a struct timeval or timespec
	switch t.call() {
	case syscall.SYS_UTIME:
		size = 8
	case syscall.SYS_FUTIMESAT, syscall.SYS_UTIMENSAT:
		at = t.argument(2)
	}
	if f.explicit == nil {
		f.explicit = map[uint64]bool{}
	}
	for i := range uint64(2) {
		if seconds, ok := readWord(t, at+i*size, 8); ok {
			f.explicit[seconds] = true
		}
	}
}

// translate converts a file's real timestamp to the time that the program sees. A stamp from during the run maps to the
// virtual time of the last fileMark before it. A stamp from before the run that lies after the virtual clock's start
// would look like the future, so it is moved into the minute before that start, keeping the order of such stamps. A
// time that the program has set itself is normally unchanged. old says that the file's inode has not changed during the
// run, so that the program cannot have set the time.
func (f *fileClock) translate(stamp uint64, old bool) uint64 {
	const squeeze = 25 // dividing by 2^25 fits 63 years into a minute
	i := sort.Search(len(f.marks), func(i int) bool { return f.marks[i].real > stamp })
	switch {
	case i > 0 && stamp <= uint64(time.Now().UnixNano()):
		return f.marks[i-1].virtual
	case i == 0 && stamp >= epoch && (old || !f.explicit[stamp/1e9]):
		return epoch - uint64(time.Minute) + (stamp-epoch)>>squeeze
	}
	return stamp
}

// rewriteStat runs after a system call of the stat family, and replaces the file times in its result by virtual times.
func (f *fileClock) rewriteStat(t *thread) {
	const size = 128
	at, ctime, fields := t.argument(1), 104, []int{72, 88, 104} // struct stat: st_atim, st_mtim, st_ctim
	switch t.call() {
	case syscall.SYS_NEWFSTATAT:
		at = t.argument(2)
	case sysStatx:
		at = t.argument(4)
		ctime = 96
		fields = []int{64, 80, 96, 112} // stx_atime, stx_btime, stx_ctime, stx_mtime
	}

	var info [size]byte
	if t.regs.Rax != 0 || !readMemory(t.proc.id, at, info[:]) {
		return
	}
	read := func(field int) uint64 {
		seconds := binary.LittleEndian.Uint64(info[field:])
		if seconds >= never/1_000_000_000 { // also before 1970
			return 0
		}
		return seconds*1e9 + uint64(binary.LittleEndian.Uint32(info[field+8:]))
	}

	old := read(ctime) < f.marks[0].real
	for _, field := range fields {
		if stamp := read(field); stamp != 0 {
			copy(info[field:], timespec(f.translate(stamp, old)))
		}
	}
	_ = writeMemory(t.proc.id, at, info[:])
}

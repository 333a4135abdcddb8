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

const fileTick = uint64(time.Millisecond)

// fileClock maps the kernel's file times to virtual times.
type fileClock struct {
	marks  []fileMark
	opened bool   // a file or directory may have been changed since the last mark
	writer bool   // the program has opened a file for writing
	writes uint64 // the processes' count of writes when it was last read

	set map[uint64]bool // the times that the program has given to files, in seconds
}

// fileMark says that files stamped at real or later were changed at virtual or later.
type fileMark struct{ real, virtual uint64 }

// stamp returns the time that the kernel gives a file now. Since Linux 6.13 it differs each time, and no later stamp of
// any file is earlier. Before, it changes with the timer interrupt.
func (c *clock) stamp() uint64 {
	var info syscall.Stat_t
	_ = syscall.Fchmod(c.fd, 0o600) // cannot fail on the clock's own file
	_ = syscall.Fstat(c.fd, &info)
	return uint64(info.Ctim.Nano())
}

// markFileTime runs before a thread resumes. If files may have changed, it waits until the kernel's stamps differ from
// theirs.
func (sc *scheduler) markFileTime() {
	f, now := &sc.files, sc.clock.now()
	if n := len(f.marks); n > 0 && now < f.marks[n-1].virtual+fileTick {
		return
	}
	before := sc.clock.stamp()
	stamp := sc.clock.stamp()
	if stamp == before && (len(f.marks) == 0 || sc.changedFiles()) {
		for ; stamp == before; stamp = sc.clock.stamp() {
			time.Sleep(100 * time.Microsecond)
		}
	}
	f.marks, f.opened = append(f.marks, fileMark{stamp, now}), false
}

// changedFiles reports whether the program may have changed a file since the last mark.
func (sc *scheduler) changedFiles() bool {
	f := &sc.files
	if !f.writer {
		return f.opened
	}
	before := f.writes
	f.writes = 0
	for _, p := range sc.processes {
		_, writes, _ := p.written()
		f.writes += writes
	}
	return f.opened || f.writes != before
}

// setsFileTimes records the two times in a call of the utime family.
func (sc *scheduler) setsFileTimes(t *thread) {
	at, size := t.argument(1), uint64(16) // of a struct timeval or timespec
	switch t.call() {
	case syscall.SYS_UTIME:
		size = 8
	case syscall.SYS_FUTIMESAT, syscall.SYS_UTIMENSAT:
		at = t.argument(2)
	}
	if sc.files.set == nil {
		sc.files.set = map[uint64]bool{}
	}
	for i := range uint64(2) {
		if seconds, ok := sc.word(t, at+i*size, 8); ok {
			sc.files.set[seconds] = true
		}
	}
}

// translate returns the time that the program sees for a time of a file. Times from before the run, if they lie after
// the start of the virtual clock, are moved in order to the minute before. A time that the program has set itself stays
// as it is. old says that the file's inode has not changed during the run, so that the program has set none.
func (f *fileClock) translate(stamp uint64, old bool) uint64 {
	const squeeze = 25 // bits: a minute holds 63 years
	i := sort.Search(len(f.marks), func(i int) bool { return f.marks[i].real > stamp })
	switch {
	case i > 0 && stamp <= uint64(time.Now().UnixNano()):
		return f.marks[i-1].virtual
	case i == 0 && stamp >= began && (old || !f.set[stamp/1e9]):
		return began - uint64(time.Minute) + (stamp-began)>>squeeze
	}
	return stamp
}

// described translates the times in the result of a call of the stat family.
func (sc *scheduler) described(t *thread) {
	const size = 128
	at, changed, fields := t.argument(1), 104, []int{72, 88, 104} // struct stat: st_atim, st_mtim, st_ctim
	switch t.call() {
	case syscall.SYS_NEWFSTATAT:
		at = t.argument(2)
	case sysStatx:
		at, changed, fields = t.argument(4), 96, []int{64, 80, 96, 112} // stx_atime, stx_btime, stx_ctime, stx_mtime
	}
	var info [size]byte
	if t.regs.Rax != 0 || !readMemory(t.of.id, at, info[:]) {
		return
	}
	read := func(field int) uint64 {
		seconds := binary.LittleEndian.Uint64(info[field:])
		if seconds >= never/1_000_000_000 { // also before 1970
			return 0
		}
		return seconds*1e9 + uint64(binary.LittleEndian.Uint32(info[field+8:]))
	}
	old := read(changed) < sc.files.marks[0].real
	for _, field := range fields {
		if stamp := read(field); stamp != 0 {
			copy(info[field:], timespec(sc.files.translate(stamp, old)))
		}
	}
	_ = writeMemory(t.of.id, at, info[:])
}

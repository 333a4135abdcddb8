//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"strings"
	"syscall"
	"time"
)

// File times come from the real clock. Nearly every program stats files that it wrote, as os.ReadFile does, but few use
// the times. So the warning is raised only when a Go program then calls a method that returns them.

const warnFileTimes = "it looked at the time of a new file, which comes from the system's clock"

// timeReaders are the methods of fs.FileInfo that return a file's times.
var timeReaders = []string{"os.(*fileStat).ModTime", "os.(*fileStat).Sys"}

// fileTimes tracks whether a process reads file times.
type fileTimes struct {
	handed bool            // it has called stat on a file that changed during the run
	before map[uint64]byte // the code under the breakpoints in timeReaders, by address
}

// described handles a completed call of the stat family.
func (sc *scheduler) described(t *thread) {
	at, mode, changed := t.argument(1), 24, 88 // struct stat: st_mode, st_mtim
	switch t.call() {
	case syscall.SYS_NEWFSTATAT:
		at = t.argument(2)
	case sysStatx:
		at, mode, changed = t.argument(4), 28, 112 // stx_mode, stx_mtime
	}
	var info [128]byte
	if t.regs.Rax != 0 || !readMemory(t.of.id, at, info[:]) {
		return
	}
	const coarse = 10 * time.Millisecond // the maximum lag of the kernel's clock for file times
	kind := binary.LittleEndian.Uint16(info[mode:]) & syscall.S_IFMT
	when := time.Unix(int64(binary.LittleEndian.Uint64(info[changed:])), int64(binary.LittleEndian.Uint32(info[changed+8:])))
	fresh := when.After(sc.started.Add(-coarse)) && when.Before(time.Now())
	if !fresh || kind != syscall.S_IFREG && kind != syscall.S_IFDIR && kind != syscall.S_IFLNK {
		return
	}
	if t.describesProc() {
		return
	}
	t.of.times.handed = true
	if !t.guardTimeReaders() {
		sc.warnings.add(warnFileTimes)
	}
}

// describesProc reports whether the call was for an open file below /proc. These are always new, and the C library
// reads one when a program starts.
func (t *thread) describesProc() bool {
	return strings.HasPrefix(t.of.descriptor(t.argument(0)), "/proc/")
}

// guardTimeReaders sets the breakpoints. It reports whether the program's functions are known.
func (t *thread) guardTimeReaders() bool {
	p := t.of
	table := p.functions()
	if table == nil {
		return false
	}
	p.times.before = map[uint64]byte{}
	for _, name := range timeReaders {
		if f, found := table.named(name); found { // the linker drops unused methods
			p.times.before[f.entry] = byte(p.pointer(f.entry))
			_ = poke(t.id, f.entry, []byte{int3}) // fails only if the process was killed
		}
	}
	return true
}

// readsTime reports whether the thread hit a breakpoint in timeReaders. If so, it removes them all and raises the
// warning.
func (sc *scheduler) readsTime(t *thread) bool {
	times := &t.of.times
	if len(times.before) == 0 || syscall.PtraceGetRegs(t.id, &t.regs) != nil {
		return false
	}
	if _, ok := times.before[t.regs.Rip-1]; !ok {
		return false
	}
	for at, code := range times.before {
		_ = poke(t.id, at, []byte{code})
	}
	times.before = nil
	t.regs.Rip--
	t.changed, sc.stepped = true, true
	sc.warnings.add(warnFileTimes)
	return true
}

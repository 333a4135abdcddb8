//go:build linux && amd64

package exact

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strconv"
)

// processTable lists the live processes of a run.
type processTable struct {
	// root is the process that Start has started.
	root *process
	// all lists the processes that have not exited, in the order of their creation.
	all []*process
	// threads is the number of threads created, not counting the root's first thread.
	threads int
	// finished is set once the root process has exited, which ends the run.
	finished bool
}

// byID returns the run's process with an ID, or nil.
func (pt *processTable) byID(id int) *process {
	if i := slices.IndexFunc(pt.all, func(p *process) bool { return p.id == id }); i >= 0 {
		return pt.all[i]
	}
	return nil
}

// process is one of the program's processes. The fields about its program are reset at each exec (loader.prepare).
type process struct {
	id      int
	threads []*thread
	// isGo is set if the process runs a Go program.
	isGo bool
	// vforkParent is the thread that is suspended until this process calls exec or exits, or nil.
	vforkParent *thread
	// sysmon is the state of the Go runtime's sysmon thread.
	sysmon sysmonState
	// mapped is the number of bytes of address space that placeMapping has assigned.
	mapped uint64
	// entryPoint is the address of the program's entry point.
	entryPoint uint64
	// switches caches the result of the method switchPoints.
	switches *switchPoints
	// file is the mapped executable. It is nil until the method functions is called.
	file []byte
	// table is the function table in file, or nil.
	table *functions
	// hooks holds the breakpoints in Go's runtime and in package testing, by address.
	hooks map[uint64]*hook
	// paused is set while the process is stopped by SIGSTOP.
	paused bool
	// parked lists the threads that are runnable, but wait for the end of that pause.
	parked []*thread
	// breakpoints holds the patches in the program's own code.
	breakpoints breakpoints
	// traffic tracks writes and connections, to detect bursts (bursts.go).
	traffic traffic
	// basePages is the number of writable pages when memoryGrowth was first called.
	basePages uint64
	// switchesSearched is set once findSwitchPoints has been tried for this program.
	switchesSearched bool
	// trapsSwitch is set while breakpoints will stop the next thread that enters a goroutine.
	trapsSwitch bool
}

func (p *process) add(t *thread) { p.threads = append(p.threads, t) }

func (p *process) remove(t *thread) {
	p.threads = slices.DeleteFunc(p.threads, func(x *thread) bool { return x == t })
}

// word returns the word at an address in the process, or 0 if it cannot be read.
func (p *process) word(at uint64) uint64 {
	var word [8]byte
	_ = readMemory(p.id, at, word[:]) // it stays 0 then
	return binary.LittleEndian.Uint64(word[:])
}

// setWord writes a word to the process's memory. That fails only if the process was killed.
func (p *process) setWord(at, word uint64) {
	_ = writeMemory(p.id, at, binary.LittleEndian.AppendUint64(nil, word))
}

// cString reads the beginning of a C string in the process' memory.
func (p *process) cString(at uint64) string {
	data := make([]byte, 64)
	_ = readMemory(p.id, at, data) // a partial read at the end of a mapping is fine
	text, _, _ := bytes.Cut(data, []byte{0})
	return string(text)
}

// memoryGrowth returns the growth of the process's memory since the first call, in MiB. It does not depend on which
// pages are resident.
func (p *process) memoryGrowth() uint64 {
	s, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", p.id))
	var skip, pages uint64
	_, _ = fmt.Sscan(string(s), &skip, &skip, &skip, &skip, &skip, &pages)
	if p.basePages == 0 {
		p.basePages = pages
	}
	return (max(pages, p.basePages) - p.basePages) / (1 << 20 / pageSize)
}

// descriptor returns the target of a file descriptor's link in /proc, or "" if it is closed.
func (p *process) descriptor(fd uint64) string {
	to, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", p.id, fd))
	return to
}

// openFiles returns the files that a process has open, named as in /proc/PID/fd.
func (p *process) openFiles() (files []string) {
	for _, fd := range p.openDescriptors() {
		files = append(files, p.descriptor(fd))
	}
	return files
}

func (p *process) openDescriptors() (fds []uint64) {
	entries, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", p.id))
	for _, e := range entries {
		fd, _ := strconv.ParseUint(e.Name(), 10, 32)
		fds = append(fds, fd)
	}
	return fds
}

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
	root     *process
	all      []*process
	threads  int // number of threads created
	finished bool
}

// byID returns the run's process with an ID, or nil.
func (pt *processTable) byID(id int) *process {
	if i := slices.IndexFunc(pt.all, func(p *process) bool { return p.id == id }); i >= 0 {
		return pt.all[i]
	}
	return nil
}

// process is one of the program's processes.
type process struct {
	id               int
	threads          []*thread
	isGo             bool    // it runs a Go program
	vforkParent      *thread // suspended until this process calls exec or exits (vfork)
	sysmon           sysmonState
	mapped           uint64 // bytes of address space that scheduler.place has assigned
	entryPoint       uint64 // its program's entry point
	switches         *switchPoints
	file             []byte     // the mapped executable; nil until functions is called
	table            *functions // the function table in file, or nil
	hooks            map[uint64]*hook
	paused           bool      // the process is stopped by SIGSTOP
	parked           []*thread // its runnable threads while it is paused
	breakpoints      breakpoints
	traffic          traffic
	basePages        uint64 // writable pages when grown was first called
	switchesSearched bool   // findEntrance has been tried for this program
	trapsSwitch      bool   // breakpoints will stop the next thread that enters a goroutine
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

// memoryGrowth returns the growth of the process's memory since the first call, in MiB. It does not depend on which pages are
// resident.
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

// openFiles returns the files that a process has open.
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

//go:build linux && amd64

package exact

import (
	"encoding/binary"
	"fmt"
	"slices"
	"syscall"
)

// observerOnly is the data that the Observer's seccomp filter attaches to a ptrace stop. That filter is installed
// before the scheduler's, and if both select a call, the kernel reports the data of the later one. So a stop with this
// data is for a call that the scheduler does not intercept.
const observerOnly = 1

// observation shows Options.Observer the system calls that it has selected.
type observation struct {
	progress *progress
	files    *fileClock

	observer Observer
	// calls is the result of Observer.Calls.
	calls []CallFilter
	// waiting is the set of threads that are stopped before a call that the observer has yet to see.
	waiting map[*thread]bool
}

// Call is a system call that the program is about to make, as passed to Observer.Observe.
type Call struct {
	Number uint64
	Args   [6]uint64
	// Process and Thread are the caller's IDs in /proc.
	Process, Thread int

	by *observation
	t  *thread
}

// Read copies the caller's memory at the address at into data, and reports whether all bytes were copied. If not, data
// holds the bytes before the first unmapped page.
func (c *Call) Read(at uint64, data []byte) bool { return readMemory(c.Process, at, data) }

// Write copies to the caller's memory, and reports whether all bytes were copied.
func (c *Call) Write(at uint64, data []byte) bool { return writeMemory(c.Process, at, data) }

// Answer makes the call return result, or fail with the errno -result, without being executed.
func (c *Call) Answer(result int64) { c.t.answer(result) }

// ChangedFiles tells the scheduler that the observer itself has changed files, so that the program sees the same file
// times in every run.
func (c *Call) ChangedFiles() { c.by.files.maybeChanged = true }

// Kill kills the caller's process. The call is not executed.
func (c *Call) Kill() {
	c.t.fail(syscall.EIO)
	_ = syscall.Kill(c.Process, syscall.SIGKILL) // the next wait for the thread detects it
}

// After arranges for f to be called with the call's result, which is a negated errno if it failed.
func (c *Call) After(f func(result int64)) {
	t, next := c.t, c.t.onReturn
	// If only the observer needs the stop at the return, it must not affect the schedule.
	if !t.stopAtReturn {
		next = func() { c.by.progress.invisibleStop = true }
	}
	t.stopAtReturn, t.onReturn = true, func() {
		f(int64(t.regs.Rax))
		if next != nil {
			next()
		}
	}
}

// Stack returns the names of the Go functions that are making the call, innermost first. Inlined functions are missing.
func (c *Call) Stack() (names []string) {
	const deepest = 64
	p := c.t.proc
	table := p.functions()
	for frame := c.t.regs.Rbp; table != nil && frame != 0 && len(names) < deepest; frame = p.word(frame) {
		name := table.nameAt(p.word(frame+8) - 1) // the return address follows the saved frame pointer
		if name == "" {
			break
		}
		names = append(names, name)
	}
	return names
}

// install installs the observer's filter, if there is an observer.
func (o *observation) install(m *image) error {
	const most = 70 // the filter must fit into the page that writeFilter uses
	if o.observer == nil {
		return nil
	}
	o.calls = o.observer.Calls()
	o.waiting = map[*thread]bool{}
	if len(o.calls) > most {
		return fmt.Errorf("the observer has %d call filters, at most %d are allowed", len(o.calls), most)
	}

	// For each CallFilter, the program compares the call's number and then the masked argument.
	const nr, architecture, arguments, amd64, and = 0, 4, 16, 0xc000003e, 0x54
	var p []byte
	add := func(code uint16, yes, no uint8, k uint32) {
		p = binary.LittleEndian.AppendUint16(p, code)
		p = binary.LittleEndian.AppendUint32(append(p, yes, no), k)
	}

	add(bpfLoad, 0, 0, architecture)
	add(bpfJumpIfEqual, 1, 0, amd64)
	add(bpfReturn, 0, 0, retAllow)
	for _, f := range o.calls {
		add(bpfLoad, 0, 0, nr)
		add(bpfJumpIfEqual, 0, 4, f.Number)
		add(bpfLoad, 0, 0, arguments+8*uint32(f.Arg))
		add(and, 0, 0, f.Mask)
		add(bpfJumpIfEqual, 0, 1, f.Value)
		add(bpfReturn, 0, 0, retTrace|observerOnly)
	}
	add(bpfReturn, 0, 0, retAllow)
	return m.installFilter(p)
}

// claims records whether the observer wants to see the system call that t is about to make. It reports whether the call
// was intercepted for the observer alone, in which case the stop must not affect scheduling.
func (o *observation) claims(t *thread) bool {
	if !slices.ContainsFunc(o.calls, func(f CallFilter) bool {
		return uint64(f.Number) == t.call() && uint32(t.argument(f.Arg))&f.Mask == f.Value
	}) {
		return false
	}

	o.waiting[t] = true
	if data, _ := syscall.PtraceGetEventMsg(t.id); data != observerOnly {
		return false
	}
	t.mayBlock = t.stopAtReturn // the thread is repeating a call in which it was blocked; see handleWatchdogStop
	return true
}

// showCall passes the system call of a thread that is about to resume to the Observer, if the Observer's filters
// selected it. A call that the scheduler has already answered is not passed on.
func (o *observation) showCall(t *thread) {
	if !o.waiting[t] {
		return
	}
	delete(o.waiting, t)
	if int64(t.call()) < 0 { // see thread.answer
		return
	}

	c := &Call{Number: t.call(), Process: t.proc.id, Thread: t.id, by: o, t: t}
	for i := range c.Args {
		c.Args[i] = t.argument(i)
	}
	o.observer.Observe(c)
}

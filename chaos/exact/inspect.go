//go:build linux && amd64

package exact

import (
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

// An inspection lists a Go program's goroutines, by making one of them call runtime.Stack. It can first run
// the garbage collector's leak detection: a goroutine is leaked if it waits on a channel or a lock that is unreachable
// from all goroutines that may run again. An ordinary binary contains that code but never enables it, so the inspector
// sets the runtime's flag itself.

// The buffer for runtime.Stack. Its pages take no memory until they are used.
const stacksBuffer, stacksSize = codePage + pageSize, 32 << 20

// inspector holds the functions and call sites in a Go program's runtime that are needed to list its goroutines.
type inspector struct {
	// stack is runtime.Stack.
	stack function
	// collect is runtime.GC.
	collect function
	// pending is the address of the runtime's flag work.goroutineLeak.pending, or 0 if there is no leak detection.
	pending uint64
	// trigger is sysmon's call that checks whether a periodic garbage collection is due.
	trigger instruction
	// sleep is sysmon's call that sleeps while the program is idle.
	sleep instruction
	// start is forcegchelper's call that starts a periodic garbage collection.
	start instruction
}

// newInspector finds the functions and call sites of an inspector in p. It returns nil if any is missing.
func newInspector(p *process) *inspector {
	table := p.functions()
	if table == nil {
		return nil
	}

	in, found := new(inspector), make([]bool, 4)
	in.stack, found[0] = table.named("runtime.Stack")
	in.trigger, found[1] = table.callSite("runtime.sysmon", "runtime.gcTrigger.test")
	in.start, found[2] = table.callSite("runtime.forcegchelper", "runtime.gcStart")
	in.sleep, found[3] = table.callSite("runtime.sysmon", "runtime.notetsleep")
	if slices.Contains(found, false) {
		return nil
	}

	if collect, ok := table.named("runtime.GC"); ok {
		in.collect = collect
		in.pending = table.leakFlag()
	}
	return in
}

// leakFlag returns the address of the runtime's flag work.goroutineLeak.pending, which requests leak detection, or 0
// if there is none. It finds the flag in the code of gcStart, which loads it and then sets the byte after it.
func (fs *functions) leakFlag() uint64 {
	_, detects := fs.named("runtime.findGoroutineLeaks")
	start, found := fs.named("runtime.gcStart")
	if !detects || !found {
		return 0
	}
	var loaded uint64
	for in := range start.instructions() {
		switch {
		case in.relative && in.opcode == opLoadByte:
			loaded = in.target()
		case in.relative && in.opcode == opStoreConstantByte && in.target() == loaded+1:
			return loaded
		}
	}
	return 0
}

// list makes a thread that is stopped at the call instruction site call runtime.Stack, and passes the other goroutines
// to the callback.
func (in *inspector) list(t *thread, site instruction, then func(*thread, goroutines)) {
	t.callInstead(site, in.stack, [4]uint64{stacksBuffer, stacksSize, stacksSize, 1}, func(t *thread) {
		text := make([]byte, min(t.regs.Rax, stacksSize))
		_ = readMemory(t.proc.id, stacksBuffer, text) // fails only if the process was killed
		then(t, parseGoroutines(string(text)))
	})
}

// listLeaks is like list, but first runs a garbage collection with leak detection, so that leaked goroutines are marked
// in the list.
func (in *inspector) listLeaks(t *thread, site instruction, then func(*thread, goroutines)) {
	_ = writeMemory(t.proc.id, in.pending, []byte{1})
	t.callInstead(site, in.collect, [4]uint64{}, func(t *thread) {
		if byte(t.proc.word(in.pending)) != 0 { // that cycle had begun before
			in.listLeaks(t, site, then)
			return
		}
		in.list(t, site, then)
	})
}

// inspect arranges for the goroutines of the root process to be listed, whatever they are doing, and passed to the
// callback. With leaks, it runs leak detection first. The listing must run on a goroutine, so inspect makes sysmon wake
// the runtime's goroutine for periodic garbage collections, and uses that.
func (h *hangDetector) inspect(leaks bool, then func(goroutines)) {
	in, p := h.inspector, h.procs.root
	list := in.list
	if leaks {
		list = in.listLeaks
	}

	// Sysmon is told that a collection is due. The goroutine that it wakes then lists the others instead of collecting.
	h.inspecting = true
	h.orders.paused = true
	p.hookOnce(in.trigger.at, func(t *thread) { t.skipCall(in.trigger, 1) })
	p.hookOnce(in.start.at, func(t *thread) {
		list(t, in.start, func(t *thread, all goroutines) {
			t.skipCall(in.start, 0)
			h.inspecting = false
			h.orders.paused = false
			then(all)
		})
	})
}

// wakeSysmon lets Go's sysmon thread run if inspect is waiting for it. While the program is idle, sysmon sleeps for up
// to a minute, so the clock is advanced that far, and set back as soon as sysmon has woken.
func (h *hangDetector) wakeSysmon() {
	const longestSleep = 61 * time.Second
	p, in := h.procs.root, h.inspector
	if !h.inspecting || p.hooks[in.trigger.at] == nil || !p.sysmon.parked {
		return
	}

	// Without a futex, sysmon is in its short sleep between two iterations, and needs no time to pass.
	if p.sysmon.thread.futex == 0 {
		h.sysmon.run(p, 1, 0, true)
		return
	}
	p.hookOnce(in.sleep.next, func(*thread) { h.sysmon.rewind(&p.sysmon) })
	h.sysmon.run(p, 1, longestSleep, true)
}

// goroutine is an entry in the output of runtime.Stack.
type goroutine struct {
	id    string
	state string // such as "chan send (leaked), 2 minutes"
	// text is the whole entry, with its header and stack trace.
	text string
}

type goroutines []goroutine

// goroutineHeader matches the first line of a stack. Go 1.27 prints a goroutine's profiler labels after its state.
var goroutineHeader = regexp.MustCompile(`^goroutine (\d+) .*?\[(.*?)\](?: \{.*\})?:\n`)

// parseGoroutines parses the output of runtime.Stack. It omits the first goroutine, which made the call, and the
// runtime's own goroutines.
func parseGoroutines(text string) (all goroutines) {
	for _, block := range strings.Split(strings.TrimSpace(text), "\n\n")[1:] {
		header := goroutineHeader.FindStringSubmatch(block)
		if header != nil && !strings.Contains(block, "\ncreated by runtime.") {
			all = append(all, goroutine{header[1], header[2], block})
		}
	}
	return all
}

// leaked reports whether the garbage collector has found that nothing can wake the goroutine. A goroutine in an empty
// select does not count, since it blocks on purpose.
func (g goroutine) leaked() bool {
	return strings.Contains(g.state, "(leaked)") && !strings.HasPrefix(g.state, "select (no cases)")
}

func (g goroutine) runsTest() bool { return strings.Contains(g.text, "\ncreated by testing.(*T).Run") }

func (g goroutine) waitsForLock() bool {
	return strings.HasPrefix(g.state, "sync.Mutex.") || strings.HasPrefix(g.state, "sync.RWMutex.")
}

func (all goroutines) where(keep func(goroutine) bool) goroutines {
	return slices.DeleteFunc(slices.Clone(all), func(g goroutine) bool { return !keep(g) })
}

func (all goroutines) String() string {
	var text strings.Builder
	for _, g := range all {
		text.WriteString(g.text + "\n\n")
	}
	return text.String()
}

// reserveStacks maps the buffer for runtime.Stack.
func (m *image) reserveStacks() error {
	const flags = syscall.MAP_PRIVATE | syscall.MAP_ANONYMOUS | syscall.MAP_NORESERVE | mapFixedNoReplace
	_, err := m.in.call(syscall.SYS_MMAP, stacksBuffer, stacksSize, syscall.PROT_READ|syscall.PROT_WRITE,
		flags, ^uint64(0), 0)
	return err
}

//go:build linux && amd64

package exact

import (
	"errors"
	"syscall"
)

// loader prepares each program of a run, between its exec and its first instruction.
type loader struct {
	mode        *mode
	clock       *clock
	procs       *processTable
	warnings    *warnings
	orders      *orders
	network     *network
	lifecycle   *lifecycle
	observation *observation
	patcher     *patcher
	tests       *testSeeder
	hang        *hangDetector
	leaks       *leakCheck
	light       *lightRunner

	// starts counts the programs that have been started. Each gets different initial random bytes.
	starts uint64
}

// handleExec handles a process that has just called exec.
func (ld *loader) handleExec(t *thread) {
	if err := ld.prepare(t.proc); err != nil {
		ld.warnings.add("a child process has its own clock and randomness: " + err.Error())
	}
	_ = syscall.PtraceGetRegs(t.id, &t.regs)
	ld.lifecycle.releaseVforkParent(t.proc)
}

// prepare removes the sources of nondeterminism from a program before it starts.
func (ld *loader) prepare(p *process) error {
	// After an exec, nothing that is known of the process's previous program holds.
	ld.starts++
	p.dropFunctions()
	p.isGo = isGo(p.id)
	p.sysmon = sysmonState{}
	p.hooks = nil
	p.mapped = 0
	p.switches = nil
	p.switchesSearched = false
	p.trapsSwitch = false
	p.basePages = 0

	m, err := newImage(p.id)
	if err != nil {
		return err
	}
	p.entryPoint = m.entryPoint
	if !readMemory(p.id, m.random, make([]byte, 1)) {
		return errors.Join(
			errors.New("the system does not permit to read another process' memory (process_vm_readv)"),
			m.in.restore())
	}

	// The clock's page is attached early, because later steps pass arguments in its scratchArea.
	err = m.seed(ld.mode.seed + ld.starts<<32)
	if err == nil {
		err = m.attach(ld.clock)
	}
	if err == nil && ld.starts == 1 {
		err = ld.prepareFirst(m)
	}
	if err == nil && p == ld.procs.root {
		err = ld.prepareRoot(m)
	}
	if err == nil && ld.mode.sealed && p != ld.procs.root {
		err = m.unblockPipes(p)
	}
	ld.patcher.prepareBreakpoints(m, p)
	return errors.Join(err, m.in.restore())
}

// prepareFirst sets up the network namespace and the seccomp filter in the first process. All later processes inherit
// them.
func (ld *loader) prepareFirst(m *image) (err error) {
	ld.network.private = ld.network.wanted && namespaces() != 0
	if ld.network.private {
		err = m.enterNamespaces(namespaces(), ld.mode.sealed)
	}
	if err == nil && ld.mode.sealed {
		err = ld.seal(m)
	}

	// The observer's filter must be installed before the scheduler's: see observerOnly.
	if err == nil {
		err = ld.observation.install(m)
	}

	if err == nil && ld.mode.wantsLight {
		err = m.hideFaultCounts()
	}
	// Placing a mapping changes the arguments of a call, which needs ptrace.
	if err == nil && ld.mode.wantsLight && !ld.mode.placesMappings {
		ld.light.listener, ld.mode.untraced, err = m.installListener()
	}
	if err == nil && !ld.mode.untraced {
		err = m.installFilter(filter(ld.mode.placesMappings, ld.mode.full, ld.orders.rand != nil))
	}
	return err
}

// prepareRoot sets up the options that concern only the root process.
func (ld *loader) prepareRoot(m *image) error {
	h, p := ld.hang, ld.procs.root
	h.inspector = nil
	listsGoroutines := h.detectsDeadlocks || ld.leaks.wanted || !h.limit.IsZero()
	if listsGoroutines && m.reserveStacks() == nil {
		h.inspector = newInspector(p)
	}

	if ld.tests.wanted {
		ld.tests.prepareTests(p)
	}
	if ld.leaks.wanted {
		return ld.leaks.prepareLeakCheck(p)
	}
	return nil
}

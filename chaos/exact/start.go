//go:build linux && amd64

package exact

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// Run is a program that has been started.
type Run struct {
	cmd       *exec.Cmd
	scheduler *scheduler
	// ended is closed when the tracing goroutine has finished.
	ended chan struct{}
	// calm is Options.Calm.
	calm bool
}

// Start starts cmd, like cmd.Start, under a deterministic scheduler. All randomness is derived from o.Seed.
func Start(cmd *exec.Cmd, o Options) (*Run, error) {
	o.PrivateNetwork = o.PrivateNetwork || o.Sealed
	if o.Light && (o.Tests || o.Leaks || o.Deadlocks || o.Limit != 0 || o.PrivateNetwork) {
		return nil, errors.New("a light run cannot have Tests, Leaks, Deadlocks, Limit or PrivateNetwork")
	}
	if o.Light && o.Observer != nil {
		return nil, errors.New("a light run cannot have an Observer")
	}

	c, err := newClock(o.PrivateNetwork && namespaces()&syscall.CLONE_NEWUSER != 0)
	if err != nil {
		return nil, err
	}

	r := &Run{cmd: cmd, scheduler: newScheduler(c, o), ended: make(chan struct{}), calm: o.Calm}
	started := make(chan error)
	go func() {
		// Only this thread may trace the program. It exits with the goroutine, which kills any remaining tracees.
		runtime.LockOSThread()
		err := r.start()
		started <- err
		if err == nil {
			r.trace()
		}

		if root := r.scheduler.procs.root; root != nil {
			root.dropFunctions()
		}
		r.scheduler.network.checkTCP()
		c.close()
		close(r.ended)
	}()

	if err := <-started; err != nil {
		<-r.ended
		if cmd.Process != nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		}
		return nil, err
	}
	return r, nil
}

// start starts the program under ptrace, and prepares it while it is stopped before its first instruction.
func (r *Run) start() error {
	disableStopSignals()
	restore, fixed := fixAddresses()
	r.scheduler.mode.placesMappings = !fixed
	defer restore()

	if r.cmd.SysProcAttr == nil {
		r.cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	r.cmd.SysProcAttr.Ptrace = true
	if err := r.cmd.Start(); errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("the system does not permit tracing (ptrace), which exact runs need: %w", err)
	} else if err != nil {
		return err
	}

	// A traced process stops with SIGTRAP after its exec.
	id := r.cmd.Process.Pid
	if _, status, err := waitForStop(oneThread, id, 0); err != nil || status != int(syscall.SIGTRAP) {
		return fmt.Errorf("wait for the program to begin: status %x: %w", status, err)
	}
	if err := syscall.PtraceSetOptions(id, ptraceOptions); err != nil {
		return fmt.Errorf("trace the program (ptrace): %w", err)
	}

	p := &process{id: id}
	first := &thread{id: id, proc: p}
	p.add(first)
	r.scheduler.procs.root = p
	r.scheduler.procs.all = []*process{p}
	r.scheduler.queue.current = first
	r.scheduler.external.input = p.descriptor(0)
	r.scheduler.external.inherited = p.openFiles()
	return r.scheduler.loader.prepare(p)
}

// trace runs the scheduler's loop until the program exits. A traced run also gets a watchdog.
func (r *Run) trace() {
	if r.scheduler.mode.untraced {
		r.scheduler.lightLoop()
		return
	}

	quit, done := make(chan struct{}), make(chan struct{})
	w := &watchdog{progress: r.scheduler.progress, spinChecks: &r.scheduler.spins.checks,
		stdio: r.scheduler.procs.root.stdio(), interval: watchInterval, threshold: minCheckCPU}
	if r.calm {
		w.interval = maxCheckCPU / 4
		w.threshold = maxCheckCPU
	}
	if r.scheduler.mode.sealed { // the watchdog only looks for blocked threads, and for a killed program
		w.interval = maxCheckCPU / 4
		w.threshold = time.Second
	}

	go func() { w.watch(quit); close(done) }()
	r.scheduler.loop()
	close(quit)
	<-done
}

// fixAddresses disables address randomisation for this thread's children, until restore is called. That is not
// permitted everywhere: Docker's default profile forbids it.
func fixAddresses() (restore func(), fixed bool) {
	const query, noRandomize = 0xffffffff, 0x40000
	before, _, e := syscall.RawSyscall(syscall.SYS_PERSONALITY, query, 0, 0)
	if e != 0 {
		return func() {}, false
	}
	_, _, e = syscall.RawSyscall(syscall.SYS_PERSONALITY, before|noRandomize, 0, 0)
	return func() { _, _, _ = syscall.RawSyscall(syscall.SYS_PERSONALITY, before, 0, 0) }, e == 0
}

// Wait waits for the program to exit and returns the result of exec.Cmd.Wait.
func (r *Run) Wait() error {
	<-r.ended
	return r.cmd.Wait()
}

// Choices returns how many times the seed departed from the default schedule. Call it after Wait.
func (r *Run) Choices() int { return r.scheduler.orders.made }

// Delay returns the virtual time during which the seed delayed at least one goroutine. Call it after Wait.
func (r *Run) Delay() time.Duration { return r.scheduler.orders.delays.total }

// Lacks lists the features that the system or the program did not support. The run is still deterministic, but the same
// seed may run differently where they are available. With Options.Orders, call it after Wait.
func (r *Run) Lacks() []string {
	var lacks []string
	switch m := r.scheduler.mode; {
	case m.placesMappings:
		lacks = append(lacks, "fixed addresses (personality)")
	case m.wantsLight && !m.untraced:
		lacks = append(lacks, "notices of calls (seccomp of Linux 5.19, pidfd_getfd)")
	}
	if r.scheduler.orders.breakpointPolicy.noLineTable {
		lacks = append(lacks, lackOfLines)
	}
	if n := r.scheduler.network; n.wanted && !n.private {
		lacks = append(lacks, lackOfNetwork)
	}
	return lacks
}

// Finding returns the deadlock, the leak or the timeout that the options asked to look for, or nil. Call it after Wait.
func (r *Run) Finding() *Finding { return r.scheduler.hangs.finding }

// CheckedLeaks reports whether the check of Options.Leaks has run. The check is skipped if a test fails, or if the
// program exits before its tests end. Call it after Wait.
func (r *Run) CheckedLeaks() bool { return r.scheduler.leaks.done }

// ReachedOut reports whether a program in a private network tried to reach another host, or a port on which a program
// of this host listens. Such an attempt fails, so the program may behave differently in the host's network. Call it
// after Wait.
func (r *Run) ReachedOut() bool { return r.scheduler.network.reachedOut }

// Doubts returns nondeterminism warnings: reasons why another run of the same seed may differ. A deterministic run has
// none. Call it after Wait.
func (r *Run) Doubts() []string { return r.scheduler.warnings.texts }

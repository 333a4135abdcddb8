//go:build linux && amd64

package exact

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"syscall"
	"time"
)

// Options say how a program runs. The zero value is a run with seed 0.
type Options struct {
	Seed    uint64    // decides all that is chance
	Orders  bool      // the seed also chooses which goroutine goes on, and where one is interrupted
	Choices int       // it does so only this many times, and then lets them go on in their usual order; 0: there is no limit; below: it never does
	Quit    bool      // at the last of Choices who then loses the processor gets SIGQUIT: a Go program prints its goroutines, that one first
	Next    bool      // who goes on in its place gets SIGQUIT
	Light   bool      // the program starts no others and uses no network: then signals and page faults cost what they always do
	Calm    bool      // the program seldom blocks in a call or waits in a loop: the run is cheaper, and such a wait takes longer to be seen
	FakePID bool      // os.Getpid returns a fixed number that no process has: for a program that only names things by it
	Journal io.Writer // if not nil, it is told of each event that the order of threads depends on
}

// Run is a program that has been started.
type Run struct {
	cmd       *exec.Cmd
	scheduler *scheduler
	ended     chan struct{}
	calm      bool
}

// Start starts cmd as cmd.Start does. What is chance in it comes from seed.
func Start(cmd *exec.Cmd, o Options) (*Run, error) {
	c, err := newClock()
	if err != nil {
		return nil, err
	}
	r := &Run{cmd: cmd, scheduler: newScheduler(c, o), ended: make(chan struct{}), calm: o.Calm}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // only this thread may trace the program; it ends with the goroutine, and then nothing is left that it traced
		err := r.start()
		started <- err
		if err == nil {
			r.trace()
		}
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

func (r *Run) start() error {
	quietStops()
	back, fixed := fixAddresses()
	r.scheduler.places = !fixed
	defer back()
	if r.cmd.SysProcAttr == nil {
		r.cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	r.cmd.SysProcAttr.Ptrace = true
	if err := r.cmd.Start(); errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("the system does not permit tracing (ptrace), which exact runs need: %w", err)
	} else if err != nil {
		return err
	}
	id := r.cmd.Process.Pid
	if _, status, err := stopped(oneThread, id, 0); err != nil || status != int(syscall.SIGTRAP) {
		return fmt.Errorf("wait for the program to begin: status %x: %w", status, err)
	}
	if err := syscall.PtraceSetOptions(id, traced); err != nil {
		return fmt.Errorf("trace the program (ptrace): %w", err)
	}
	p := &process{id: id}
	first := &thread{id: id, of: p}
	p.add(first)
	r.scheduler.root, r.scheduler.processes, r.scheduler.holder = p, []*process{p}, first
	r.scheduler.input = p.descriptor(0)
	return r.scheduler.prepare(p)
}

func (r *Run) trace() {
	if r.scheduler.light != nil {
		r.scheduler.passLightly()
		return
	}
	quit, done := make(chan struct{}), make(chan struct{})
	w := &watchdog{b: r.scheduler, stdio: r.scheduler.root.stdio(), glance: glance, quick: quick}
	if r.calm {
		w.glance, w.quick = longest/4, longest
	}
	go func() { w.watch(quit); close(done) }()
	r.scheduler.pass()
	close(quit)
	<-done
}

// fixAddresses has this thread's children find everything at the same addresses; back ends that. It is not
// permitted everywhere: Docker's default profile forbids it.
func fixAddresses() (back func(), fixed bool) {
	const ask, noRandomize = 0xffffffff, 0x40000
	before, _, e := syscall.RawSyscall(syscall.SYS_PERSONALITY, ask, 0, 0)
	if e != 0 {
		return func() {}, false
	}
	_, _, e = syscall.RawSyscall(syscall.SYS_PERSONALITY, before|noRandomize, 0, 0)
	return func() { _, _, _ = syscall.RawSyscall(syscall.SYS_PERSONALITY, before, 0, 0) }, e == 0
}

// Wait is cmd.Wait.
func (r *Run) Wait() error {
	<-r.ended
	return r.cmd.Wait()
}

// Choices is how often the seed chose another order than the usual one. It may be asked for after Wait.
func (r *Run) Choices() int { return r.scheduler.orders.made }

// Delay is for how long, by the program's clock, the seed held back at least one goroutine. It may be asked for after Wait.
func (r *Run) Delay() time.Duration { return r.scheduler.orders.delays.total }

// Lacks names what the system or the program did not grant the run. Such a run is exact too, but the same seed may give another run where
// it is granted. With Options.Orders it may be asked for after Wait.
func (r *Run) Lacks() []string {
	var lacks []string
	switch b := r.scheduler; {
	case b.places:
		lacks = append(lacks, "fixed addresses (personality)")
	case b.wantsLight && b.light == nil:
		lacks = append(lacks, "notices of calls (seccomp of Linux 5.19, pidfd_getfd)")
	}
	if r.scheduler.orders.breakpointPolicy.unknown {
		lacks = append(lacks, lackOfLines)
	}
	return lacks
}

// Doubts are the reasons for which another run of the same seed may differ. There are none for an exact run. They may be asked for after Wait.
func (r *Run) Doubts() []string { return r.scheduler.warnings.texts }

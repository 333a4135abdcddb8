package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/exact"
)

// outcome is the result of a run.
type outcome struct {
	code      int
	doubts    []string
	lacks     []string       // missing features, for a run with seeded scheduling
	interrupt syscall.Signal // the termination signal received during the run, or 0
	chosen    int            // number of scheduling choices made by the seed
	delay     time.Duration  // total delay injected into goroutines
	err       error          // set if the program could not be run exactly
}

// run runs the program once. Its input, output and errors are as in command.
func run(o *order, seed uint64, command *exec.Cmd) outcome {
	folder, err := emptyFolder(o, seed)
	if err != nil {
		return outcome{code: exitFailed, err: err}
	}
	defer folder.remove()
	command.Env = environment(os.Environ(), folder.path)
	if command.Stdin == nil {
		defer sameInput(command)()
	}
	options := exact.Options{Seed: seed, Orders: o.orders, Choices: o.choices, Quit: o.quit, Next: o.next}
	if o.journal != "" {
		f, err := os.Create(o.journal)
		if err != nil {
			return outcome{code: exitFailed, err: err}
		}
		defer f.Close()
		events := bufio.NewWriter(f)
		defer events.Flush()
		options.Journal = events
	}
	r, err := exact.Start(command, options)
	if err != nil {
		return outcome{code: exitFailed, err: err}
	}
	stop := forward(r)
	if o.started != nil {
		o.started(r)
	}
	err = r.Wait()
	interrupt := stop()
	ended, failed := errors.AsType[*exec.ExitError](err)
	out := outcome{doubts: r.Doubts(), chosen: r.Choices(), delay: r.Delay(), interrupt: interrupt}
	if o.orders {
		out.lacks = r.Lacks()
	}
	if folder.spare {
		out.doubts = append(out.doubts, "the same command runs at the same time, so the temporary folder has another name")
	}
	switch {
	case failed && ended.Sys().(syscall.WaitStatus).Signaled():
		out.code = exitSignal + int(ended.Sys().(syscall.WaitStatus).Signal())
	case failed:
		out.code = ended.ExitCode()
	case err != nil:
		out.code, out.err = exitFailed, err
	}
	return out
}

// endings are the termination signals. Under nohup SIGHUP is left out: a handler here would stop the program from
// ignoring it.
var endings = func() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	}
	return []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}
}()

// forward relays termination and stop signals to the program. stop returns the last termination signal received.
func forward(r *exact.Run) (stop func() syscall.Signal) {
	signals := make(chan os.Signal, 8)
	signal.Notify(signals, endings...)
	signal.Notify(signals, syscall.SIGQUIT, syscall.SIGUSR1, syscall.SIGUSR2)
	last := make(chan syscall.Signal)
	go func() {
		var ends syscall.Signal
		for s := range signals {
			if s != syscall.SIGUSR1 && s != syscall.SIGUSR2 {
				ends = s.(syscall.Signal)
			}
			r.Signal(s)
		}
		last <- ends
	}()
	return func() syscall.Signal { signal.Stop(signals); close(signals); return <-last }
}

// environment omits the variables that differ between shells: their size changes when the program's stacks grow.
func environment(from []string, folder string) []string {
	env := slices.DeleteFunc(slices.Clone(from), func(s string) bool {
		name, _, _ := strings.Cut(s, "=")
		return slices.Contains([]string{"_", "SHLVL", "OLDPWD", "TMPDIR"}, name)
	})
	env = append(env, "TMPDIR="+folder)
	slices.Sort(env)
	return env
}

// once runs the program a single time, with this process's standard streams, and returns its exit code.
func once(o *order) int {
	command := exec.Command(o.program[0], o.program[1:]...)
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, os.Stdout, os.Stderr
	out := run(o, o.seed, command)
	out.tell(os.Stderr)
	out.tellDelay(os.Stderr)
	out.explain(os.Stderr, o)
	return out.code
}

// tellDelay prints, after a failure, the total delay that the seed injected: the cause may be just a tight deadline.
func (o *outcome) tellDelay(to io.Writer) {
	if o.code != 0 && o.interrupt == 0 && o.delay > 0 {
		fmt.Fprintf(to, "exactly: this seed held goroutines back for %v in all, as a busy machine might. If a shorter deadline was missed, raise it and search again.\n",
			o.delay.Round(time.Microsecond))
	}
}

// explain lists, after a test binary has failed, how the run differed from a plain one. Other programs may exit
// non-zero on purpose.
func (o *outcome) explain(to io.Writer, asked *order) {
	if o.code == 0 || o.code >= exitFailed || asked.orders || !strings.HasSuffix(asked.program[0], ".test") {
		return
	}
	fmt.Fprintf(to, `exactly: seed %d fails. If the test passes without exactly, it may count on one of these:
  an order   it had one processor, as with GOMAXPROCS=1, and a goroutine ran until it waited; -orders tries others
  speed      computing and files took no time, a clock read 0.1 to 9 microseconds, and timers were never late
  the date   its clock began on 2026-01-01
`, asked.seed)
}

// sameInput reopens standard input, if it is a file, so that each run reads it from the start. A pipe or a terminal can
// be read only once.
func sameInput(command *exec.Cmd) (done func()) {
	if info, err := os.Stdin.Stat(); err == nil && info.Mode().IsRegular() {
		if f, err := os.Open("/proc/self/fd/0"); err == nil {
			command.Stdin = f
			return func() { _ = f.Close() }
		}
	}
	return func() {}
}

// exitIfInterrupted exits if the run was interrupted, so that the interrupt is not reported as a finding.
func (o *outcome) exitIfInterrupted() {
	if o.interrupt != 0 {
		os.Exit(exitSignal + int(o.interrupt))
	}
}

// tell prints the reasons why a run was not exact.
func (o *outcome) tell(to io.Writer) {
	if o.err != nil {
		fmt.Fprintln(to, "exactly:", o.err)
	}
	for _, doubt := range o.doubts {
		fmt.Fprintln(to, "exactly: another run of this seed may differ:", doubt)
	}
	tellLacks(to, o.lacks)
}

func tellLacks(to io.Writer, lacks []string) {
	for _, lack := range lacks {
		fmt.Fprintln(to, "exactly: the program ran without", lack)
	}
}

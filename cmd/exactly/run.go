package main

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// outcome is the result of a run.
type outcome struct {
	code       int
	doubts     []string
	lacks      []string       // system features that seeded scheduling or a private network needs and did not get
	interrupt  syscall.Signal // the termination signal received during the run, or 0
	chosen     int            // number of scheduling choices made by the seed
	delay      time.Duration  // total delay injected into goroutines
	finding    *exact.Finding
	unchecked  bool // the program passed, but exited before the check for leaks
	reachedOut bool // the program tried to reach the host's network from a private one
	limit      time.Duration
	err        error // set if the program could not be run exactly
}

// run runs the program once with the given seed. The caller sets the standard streams in command.
func run(o *config, seed uint64, command *exec.Cmd) outcome {
	folder, err := emptyFolder(o, seed)
	if err != nil {
		return outcome{code: exitFailed, err: err}
	}
	defer folder.remove()
	command.Env = environment(os.Environ(), folder.path)
	if command.Stdin == nil {
		defer sameInput(command)()
	}
	options := exact.Options{Seed: seed, Orders: o.orders, Choices: o.choices, Quit: o.quit, Next: o.next,
		Tests: true, Deadlocks: true, Leaks: o.leaks, Limit: o.limit, PrivateNetwork: o.net == netPrivate}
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
	out := outcomeOf(r, err, o)
	out.interrupt = interrupt
	if folder.spare {
		out.doubts = append(out.doubts, "the same command runs at the same time, so the temporary folder has another name")
	}
	return out
}

// outcomeOf describes a run for which Wait has returned err.
func outcomeOf(r *exact.Run, err error, o *config) outcome {
	out := outcome{doubts: r.Doubts(), chosen: r.Choices(), delay: r.Delay(), finding: r.Finding(),
		reachedOut: r.ReachedOut(), limit: o.limit}
	if o.orders || o.net == netPrivate {
		out.lacks = r.Lacks()
	}
	ended, failed := errors.AsType[*exec.ExitError](err)
	switch {
	case out.finding != nil && out.finding.Kind == exact.Unfinished:
		out.code = exitUnfinished
	case out.finding != nil:
		out.code = exitFound
	case failed && ended.Sys().(syscall.WaitStatus).Signaled():
		out.code = exitSignal + int(ended.Sys().(syscall.WaitStatus).Signal())
	case failed:
		out.code = ended.ExitCode()
	case err != nil:
		out.code, out.err = exitFailed, err
	default:
		out.unchecked = o.leaks && !r.CheckedLeaks()
	}
	return out
}

// capture runs the program and keeps its output.
func capture(o *config, seed uint64) (outcome, []byte) {
	var output bytes.Buffer
	command := exec.Command(o.program[0], o.program[1:]...)
	command.Stdout, command.Stderr = &output, &output
	out := run(o, seed, command)
	return out, output.Bytes()
}

// endings are the termination signals that are forwarded to the program. Under nohup SIGHUP is left out: a handler here
// would stop the program from ignoring it.
var endings = func() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{syscall.SIGINT, syscall.SIGTERM}
	}
	return []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}
}()

// forward relays the signals in endings, SIGQUIT, SIGUSR1 and SIGUSR2 to the program until stop is called. stop returns
// the last signal received other than SIGUSR1 and SIGUSR2, or 0.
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

// environment returns the program's environment: from, sorted, with TMPDIR set to folder. It omits variables that
// differ between shells, because the size of the environment affects when the program's stacks grow.
func environment(from []string, folder string) []string {
	env := slices.DeleteFunc(slices.Clone(from), func(s string) bool {
		name, _, _ := strings.Cut(s, "=")
		return slices.Contains([]string{"_", "SHLVL", "OLDPWD", "TMPDIR"}, name)
	})
	env = append(env, "TMPDIR="+folder)
	slices.Sort(env)
	return env
}

// once runs the program a single time, with this process's standard streams, and returns the exit code for exactly.
func once(o *config) int {
	command := exec.Command(o.program[0], o.program[1:]...)
	command.Stdin, command.Stdout, command.Stderr = os.Stdin, os.Stdout, os.Stderr
	out := run(o, o.seed, command)
	out.report(os.Stderr)
	out.printDelay(os.Stderr)
	out.explain(os.Stderr, o)
	return out.code
}

// sameInput gives command a newly opened copy of standard input, so that each run reads it from the start. It does
// nothing unless that is a regular file: a pipe or a terminal can be read only once.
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

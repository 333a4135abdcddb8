package main

import (
	"bytes"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/exact"
)

// noTests is the first output of a test binary when -test.run matches nothing. The binary then passes.
const noTests = "testing: warning: no tests to run\n"

// searcher implements -seeds. It runs seeds in parallel until one shows a failure that was not seen before, and then
// runs that seed alone to confirm it. If the seed passes alone, the failure was caused by the private network or by the
// parallel runs, and the search restarts without that cause.
type searcher struct {
	asked   *config
	config  *config // a copy of asked in which -net auto is resolved
	workers int
	began   time.Time

	mu sync.Mutex
	tally
	paused  bool          // no further seed is started
	ended   bool          // interrupted by a signal, which the running programs get too
	endedCh chan struct{} // closed when ended is set
	stopped []uint64      // the seeds that were running when the signal arrived
}

// result is a finished run.
type result struct {
	seed   uint64
	out    outcome
	output []byte
}

// search runs seeds until one fails, or all of them with -all.
func search(o *config) int {
	s := &searcher{asked: o, workers: runtime.NumCPU(), began: time.Now(), endedCh: make(chan struct{})}
	if slices.ContainsFunc(o.program, func(word string) bool { return strings.HasPrefix(word, "-test.coverprofile") }) {
		// Run one seed at a time, since each run writes the same coverage file.
		s.workers = 1
	}
	o.started = s.started
	s.restart(o.on(netPrivate))
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, endings...)
	go func() { <-signals; s.stop() }()
	quit := make(chan struct{})
	var shown sync.WaitGroup
	shown.Go(func() { s.show(quit) })
	for more := true; more; more = s.review() {
		var workers sync.WaitGroup
		for range s.workers {
			workers.Go(s.work)
		}
		workers.Wait()
	}
	close(quit)
	shown.Wait()
	return s.conclude()
}

// restart forgets all runs so far, and begins the search again with the configuration c.
func (s *searcher) restart(c *config) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.config, s.tally, s.paused = c, newTally(c.first), false
}

func (s *searcher) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ended = true
	close(s.endedCh)
}

// run runs a seed. ok is false if the search was interrupted.
func (s *searcher) run(c *config, seed uint64) (r result, ok bool) {
	const soon = 100 * time.Millisecond
	r.seed = seed
	r.out, r.output = capture(c, seed)
	if r.out.interrupt != 0 && slices.Contains(endings, os.Signal(r.out.interrupt)) {
		<-s.endedCh
	} else if slices.Contains(endings, os.Signal(syscall.Signal(r.out.code-exitSignal))) {
		select { // a signal for the whole foreground process group may reach this process a moment later
		case <-s.endedCh:
		case <-time.After(soon):
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return r, !s.ended
}

// started is called when a run starts. It sends the run SIGINT if the search has been interrupted already.
func (s *searcher) started(r *exact.Run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		r.Signal(syscall.SIGINT)
	}
}

// exhausted reports whether no seed is left. The caller holds mu.
func (s *searcher) exhausted() bool {
	return s.ended || s.empty || s.next > s.asked.last || s.next < s.asked.first
}

func (s *searcher) take() (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paused || s.exhausted() {
		return 0, false
	}
	s.next++
	return s.next - 1, true
}

func (s *searcher) work() {
	for seed, ok := s.take(); ok; seed, ok = s.take() {
		r, finished := s.run(s.config, seed)
		s.mu.Lock()
		if finished {
			isNew := s.add(r)
			s.paused = s.paused || isNew || s.mustLeave()
		} else {
			s.stopped = append(s.stopped, seed)
		}
		s.mu.Unlock()
	}
}

// mustLeave reports whether the search must restart on the host's network: a run tried to reach that network from a
// private one, and -net is auto.
func (s *searcher) mustLeave() bool { return s.reachedOut && s.asked.net == netAuto }

// review is called while no seed is running. It restarts the search if mustLeave says so, and otherwise confirms the
// new failures: the first, or each with -all. It reports whether the search should continue.
func (s *searcher) review() bool {
	if s.mustLeave() {
		fmt.Fprintln(os.Stderr, "exactly: the program uses the host's network, so the search begins again there")
		s.restart(s.asked.on(netHost))
		return true
	}
	for _, f := range s.sorted() {
		if f.repeats == "" && !s.confirm(f) {
			return true
		}
		if !s.asked.all || f.out.err != nil {
			return false
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused = false
	return !s.exhausted()
}

// confirm reruns a failing seed alone, as the printed command would, and records whether it fails in the same way. If
// the rerun passes, the failure may be due to the private network or to parallel runs. confirm then restarts the search
// without that cause and returns false. In all other cases it returns true.
func (s *searcher) confirm(f *failure) bool {
	if f.out.err != nil || f.out.unfinished() {
		f.repeats = "It has not passed."
		return true
	}
	again, ok := s.run(s.asked.on(netHost), f.seed)
	if ok && again.out.code == 0 && s.config.net != s.asked.on(netHost).net {
		if again, ok = s.run(s.config, f.seed); ok && again.out.code != 0 {
			fmt.Fprintf(os.Stderr, "exactly: seed %d passes in the host's network but not in a private one (see -net), "+
				"so the search begins again there\n", f.seed)
			s.restart(s.asked.on(netHost))
			return false
		}
	}
	switch {
	case !ok:
		f.repeats = "Its second run was interrupted."
	case again.out.code == 0 && s.workers > 1:
		fmt.Fprintf(os.Stderr, "exactly: seed %d passes alone but not next to other seeds, "+
			"which may share a file or a port with it, so the search begins again one seed at a time\n", f.seed)
		s.workers = 1
		s.restart(s.config)
		return false
	case again.out.code != f.out.code || !bytes.Equal(again.output, f.output):
		f.repeats = "It does NOT repeat to the byte: -check shows where it differs."
	default:
		f.repeats = "It fails again in the same way."
	}
	return true
}

// show prints the progress: every second on a terminal, and less often otherwise.
func (s *searcher) show(quit <-chan struct{}) {
	every, end := 10*time.Second, "\n"
	if info, err := os.Stderr.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
		every, end = time.Second, "\r"
	}
	clock := time.NewTicker(every)
	defer clock.Stop()
	for {
		select {
		case <-quit:
			return
		case <-clock.C:
			s.mu.Lock()
			failed := "none"
			if s.failed > 0 {
				failed = fmt.Sprint(s.failed)
			}
			fmt.Fprintf(os.Stderr, "exactly: %d of %d seeds in %v, %s failed%s", s.done, s.asked.last-s.asked.first+1,
				time.Since(s.began).Round(time.Second), failed, end)
			s.mu.Unlock()
		}
	}
}

// conclude prints the result of the search, and returns the exit code.
func (s *searcher) conclude() int {
	took := time.Since(s.began).Round(10 * time.Millisecond)
	if len(s.stopped) > 0 {
		slices.Sort(s.stopped)
		fmt.Fprintf(os.Stderr, "exactly: interrupted; these seeds are unfinished: %s\n",
			strings.Trim(fmt.Sprint(s.stopped), "[]"))
	}
	if s.failed > 0 {
		return s.printFailures(took)
	}
	_, _ = os.Stdout.Write(s.passed.output) // go test reads its events and coverage from it
	if s.empty {
		fmt.Fprintln(os.Stderr, "exactly: the program has no tests to run, so nothing was searched: -test.list . prints their names")
		// Succeed as go test does: when it tests several packages, most have no test that matches -run.
		return 0
	}
	fmt.Fprintf(os.Stderr, "exactly: %d seeds in %v, none failed\n", s.done, took)
	s.printDoubts()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended {
		return exitSignal + int(syscall.SIGINT)
	}
	return 0
}

// printFailures prints the failure with the lowest seed and the command that repeats it, and with -all a table of all
// failures. It returns that seed's exit code.
func (s *searcher) printFailures(took time.Duration) int {
	all := s.sorted()
	first := all[0]
	_, _ = os.Stdout.Write(first.output)
	first.out.report(os.Stderr)
	if first.out.err != nil {
		return first.out.code
	}
	first.out.printDelay(os.Stderr)
	if s.asked.all {
		printTable(all, s.done)
	} else if s.done <= int(min(s.asked.last-s.asked.first, 1<<30)) {
		fmt.Fprintln(os.Stderr, "exactly: the search stopped here; -all goes on, and lists each test that fails")
	}
	verdict := fmt.Sprint("fails with exit code ", first.out.code)
	if first.out.unfinished() {
		verdict = "is unfinished"
	}
	fmt.Fprintf(os.Stderr, "exactly: seed %d %s; %d of %d runs failed in %v. %s To repeat it:\n%s\n",
		first.seed, verdict, s.failed, s.done, took, first.repeats, repeat(s.asked, first.seed, &first.out))
	return first.out.code
}

package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/exact"
)

// noTests is the first output of a test binary when -test.run matches nothing. The binary then passes.
const noTests = "testing: warning: no tests to run\n"

// hunt is a search for a seed with which the program fails.
type hunt struct {
	order *order
	began time.Time

	mu     sync.Mutex
	next   uint64
	done   int
	failed []failure
	doubts map[string]int
	lacks  []string // the longest list of any run
	over   bool
	empty  bool          // the program has no test to run
	ended  bool          // interrupted by a signal, which the running programs get too
	told   chan struct{} // closed when ended is set
}

type failure struct {
	seed   uint64
	out    outcome
	output []byte
}

// search runs seeds on all processors until one fails.
func search(o *order) int {
	h := &hunt{order: o, began: time.Now(), next: o.first, doubts: map[string]int{}, told: make(chan struct{})}
	o.started = h.started
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, endings...)
	go func() { <-signals; h.stop() }()
	quit := make(chan struct{})
	var shown sync.WaitGroup
	shown.Go(func() { h.show(quit) })
	var workers sync.WaitGroup
	for range runtime.NumCPU() {
		workers.Go(h.work)
	}
	workers.Wait()
	close(quit)
	shown.Wait()
	return h.conclude()
}

func (h *hunt) stop() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.over, h.ended = true, true
	close(h.told)
}

// await waits briefly if a program was killed by a termination signal. A signal sent to the whole foreground process
// group may reach this process a moment later.
func (h *hunt) await(code int) {
	const soon = 100 * time.Millisecond
	if slices.Contains(endings, os.Signal(syscall.Signal(code-exitSignal))) {
		select {
		case <-h.told:
		case <-time.After(soon):
		}
	}
}

// started interrupts a run that started after the search was interrupted.
func (h *hunt) started(r *exact.Run) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ended {
		r.Signal(syscall.SIGINT)
	}
}

func (h *hunt) take() (seed uint64, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.over || h.next > h.order.last || h.next < h.order.first {
		return 0, false
	}
	h.next++
	return h.next - 1, true
}

func (h *hunt) work() {
	for seed, ok := h.take(); ok; seed, ok = h.take() {
		out, output := capture(h.order, seed)
		h.await(out.code)
		h.mu.Lock()
		if h.ended {
			h.mu.Unlock()
			return
		}
		h.done++
		for _, d := range out.doubts {
			h.doubts[d]++
		}
		if len(out.lacks) > len(h.lacks) {
			h.lacks = out.lacks
		}
		if out.code != 0 {
			h.failed = append(h.failed, failure{seed, out, output})
			h.over = true
		} else if bytes.HasPrefix(output, []byte(noTests)) {
			h.over, h.empty = true, true
		}
		h.mu.Unlock()
	}
}

// capture runs the program and keeps its output.
func capture(o *order, seed uint64) (outcome, []byte) {
	var output bytes.Buffer
	command := exec.Command(o.program[0], o.program[1:]...)
	command.Stdout, command.Stderr = &output, &output
	return run(o, seed, command), output.Bytes()
}

// show prints the progress: every second on a terminal, and less often otherwise.
func (h *hunt) show(quit <-chan struct{}) {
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
			h.mu.Lock()
			fmt.Fprintf(os.Stderr, "exactly: %d of %d seeds in %v, none failed%s", h.done, h.order.last-h.order.first+1,
				time.Since(h.began).Round(time.Second), end)
			h.mu.Unlock()
		}
	}
}

// conclude prints the first failure, and the command that repeats it.
func (h *hunt) conclude() int {
	took := time.Since(h.began).Round(10 * time.Millisecond)
	if len(h.failed) == 0 && h.empty {
		fmt.Fprintln(os.Stderr, "exactly: the program has no tests to run, so nothing was searched: -test.list . prints their names")
		return 0 // like go test: with several packages, most have no matching test
	}
	if len(h.failed) == 0 {
		fmt.Fprintf(os.Stderr, "exactly: %d seeds in %v, none failed\n", h.done, took)
		for doubt, n := range h.doubts {
			fmt.Fprintf(os.Stderr, "exactly: %d of them may differ in another run: %s\n", n, doubt)
		}
		tellLacks(os.Stderr, h.lacks)
		if h.over {
			return exitSignal + int(syscall.SIGINT)
		}
		return 0
	}
	first := slices.MinFunc(h.failed, func(a, b failure) int { return int(min(max(int64(a.seed-b.seed), -1), 1)) })
	_, _ = os.Stdout.Write(first.output)
	first.out.tell(os.Stderr)
	if first.out.err != nil {
		return first.out.code
	}
	first.out.tellDelay(os.Stderr)
	again, output := capture(h.order, first.seed)
	repeats := "It fails again in the same way."
	if again.interrupt != 0 {
		repeats = "Its second run was interrupted."
	} else if again.code != first.out.code || !bytes.Equal(output, first.output) {
		repeats = "It does NOT repeat to the byte: -check shows where it differs."
	}
	fmt.Fprintf(os.Stderr, "exactly: seed %d fails with exit code %d; %d of %d runs failed in %v. %s To repeat it:\n%s\n", first.seed, first.out.code,
		len(h.failed), h.done, took, repeats, repeat(h.order, first.seed))
	return first.out.code
}

// temporaryBinary matches the path of a test binary that go test removes at its end.
var temporaryBinary = regexp.MustCompile(`/go-build\d+/b\d+/[^/]+$`)

// repeat returns the command line that reruns one seed.
func repeat(o *order, seed uint64) string {
	words := []string{os.Args[0], "-seed", fmt.Sprint(seed)}
	if o.orders {
		words = append(words, "-orders")
	}
	if temporaryBinary.MatchString(o.program[0]) && slices.Contains(o.program, "-test.paniconexit0") { // go test always passes it
		return "the same go test command, with " + forShell([]string{"-exec", forShell(words)})
	}
	return forShell(append(append(words, "--"), o.program...))
}

// forShell joins words, and quotes those that need it.
func forShell(words []string) string {
	for i, w := range words {
		if w == "" || strings.ContainsFunc(w, func(r rune) bool {
			return !strings.ContainsRune("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+=./:,@%", r)
		}) {
			words[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

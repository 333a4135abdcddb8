package testbinary

import (
	"context"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"time"
)

const (
	pollEvery = 500 * time.Millisecond
	// A goroutine outside the bubble may yet end the wait, so it must be seen in this many consecutive polls.
	mutexPolls, otherPolls = 3, 20
)

// header matches the first line of a goroutine's trace, such as "goroutine 7 [sleep (durable), synctest bubble 1]:".
var header = regexp.MustCompile(`^goroutine (\d+) [^\[\n]*\[([^,\]]+).*, synctest bubble (\d+)`)

// Bubble returns the ID of the calling goroutine's bubble, or "" if it is in none.
func Bubble() string {
	buf := make([]byte, 256)
	if m := header.FindSubmatch(buf[:runtime.Stack(buf, false)]); m != nil {
		return string(m[3])
	}
	return ""
}

// AwaitStall returns an error that names the waiting goroutine once the bubble has stalled, or nil when ctx ends. It
// must be called outside the bubble. The ID "" stands for the process's only bubble.
func AwaitStall(ctx context.Context, bubble string) error { return awaitStall(ctx, bubble, dump) }

func awaitStall(ctx context.Context, bubble string, dump func() string) error {
	var last waiter
	for seen := 0; ; {
		// A dump stops the world. With a ticker, dumps that outlast its period would follow each other without a pause.
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(pollEvery):
		}
		w := findWaiter(dump(), bubble)
		if w != last {
			last, seen = w, 0
		}
		if seen++; w.id != "" && (seen >= otherPolls || w.onMutex() && seen >= mutexPolls) {
			return w.explain()
		}
	}
}

func dump() string {
	for size := 256 << 10; ; size *= 4 {
		buf := make([]byte, size)
		if n := runtime.Stack(buf, true); n < size {
			return string(buf[:n])
		}
	}
}

// AllStacks reports whether ok returns true for the trace of every goroutine in a bubble.
func AllStacks(bubble string, ok func(trace string) bool) bool {
	for trace := range strings.SplitSeq(dump(), "\n\n") {
		if m := header.FindStringSubmatch(trace); m != nil && m[3] == bubble && !ok(trace) {
			return false
		}
	}
	return true
}

// waiter is a goroutine that is blocked, but not durably.
type waiter struct{ id, state, trace string }

func (w waiter) onMutex() bool { return strings.Contains(w.state, "Mutex") }

// inSystem reports whether the goroutine waits in the code of the cluster. That code shares locks with parallel tests,
// which may hold them for long, as while they compile a module.
func (w waiter) inSystem() bool { return systemFrame.MatchString(withoutCarriers(w.trace)) }

func (w waiter) explain() error {
	why := "it waits for something outside the test's function, such as a channel that was made before Run, or the " +
		"network. Create what the clients share inside the function"
	if w.onMutex() {
		why = "it waits for a mutex whose holder sleeps or is in a call. Unlock the mutex before that, or use a " +
			"channel of capacity 1 as the lock"
	}
	return fmt.Errorf("virtual time cannot advance because of goroutine %s: %s.\n%s", w.id, why, w.trace)
}

// findWaiter returns the goroutine that keeps the bubble's time from advancing. It returns the zero waiter if there is
// none, or if any goroutine of the bubble can run.
func findWaiter(traces, bubble string) (found waiter) {
	for trace := range strings.SplitSeq(traces, "\n\n") {
		m := header.FindStringSubmatch(trace)
		if m == nil || bubble != "" && m[3] != bubble || strings.HasSuffix(m[2], "(durable)") {
			continue
		}
		_, frames, _ := strings.Cut(trace, "\n")
		w := waiter{id: m[1], state: m[2], trace: fromCaller(frames)}
		if !isWait(w.state) || w.inSystem() {
			return waiter{}
		}
		if found.id == "" || w.onMutex() && !found.onMutex() {
			found = w
		}
	}
	return found
}

func isWait(state string) bool {
	return strings.HasPrefix(state, "sync.") || strings.HasPrefix(state, "chan ") ||
		strings.HasPrefix(state, "select") || state == "IO wait"
}

// fromCaller removes the frames of the runtime and of package sync from the top of a trace.
func fromCaller(frames string) string {
	lines := strings.Split(strings.TrimSpace(frames), "\n")
	for len(lines) > 2 && (strings.HasPrefix(lines[0], "sync.") || strings.HasPrefix(lines[0], "internal/") ||
		strings.HasPrefix(lines[0], "runtime.")) {
		lines = lines[2:]
	}
	const shown = 3 // frames, of two lines each
	return strings.Join(lines[:min(len(lines), 2*shown)], "\n")
}

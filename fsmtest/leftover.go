package fsmtest

import (
	"bytes"
	"context"
	"fmt"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// label is the pprof label key that marks the goroutines started by state machines. Goroutines inherit their parent's
// labels, which distinguishes them from those of other tests.
const label = "fsmtest"

var labelled atomic.Int64

const exitTimeout = time.Second // how long to wait for the machines' goroutines to exit after cleanup

// findLeaks runs f under a new pprof label, and returns the locations of the goroutines that were leaked by the state
// machines that f created.
func (rn *runner) findLeaks(f func()) []string {
	rn.t.Helper()
	id := strconv.FormatInt(labelled.Add(1), 10)
	// Not pprof.Do: its stack frame would hide the test's own line in failure messages.
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(label, id)))
	f()
	pprof.SetGoroutineLabels(context.Background())
	for wait, until := time.Millisecond, time.Now().Add(exitTimeout); ; wait *= 2 {
		left := leakedGoroutines(id, rn.machineCount)
		if len(left) == 0 || time.Now().After(until) {
			return left
		}
		time.Sleep(wait)
	}
}

// leakedGoroutines returns the locations of the leaked goroutines whose pprof label is id. machines is the number of
// state machines created. A location with only a few goroutines is ignored: those were started once by a library, not
// once per machine.
func leakedGoroutines(id string, machines int) []string {
	var profile bytes.Buffer
	if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
		return nil
	}
	var out []string
	for _, block := range strings.Split(profile.String(), "\n\n") {
		head, stack, _ := strings.Cut(block, "\n# labels: ")
		labels, stack, _ := strings.Cut(stack, "\n")
		text := head[strings.LastIndexByte(head, '\n')+1:]
		number, _, _ := strings.Cut(text, " ")
		n, err := strconv.Atoi(number)
		if err != nil || n < 2 || n < machines/4 || !strings.Contains(labels, fmt.Sprintf("%q:%q", label, id)) {
			continue
		}
		out = append(out, fmt.Sprintf("%d at %s", n, blockedAt(stack)))
	}
	return out
}

// blockedAt returns the function and file in which a goroutine is blocked, ignoring runtime frames.
func blockedAt(stack string) string {
	place := ""
	for _, line := range strings.Split(stack, "\n") {
		if fields := strings.Fields(line); len(fields) == 4 {
			name, _, _ := strings.Cut(fields[2], "+0x")
			place = name + " " + fields[3]
			if !strings.HasPrefix(name, "runtime.") && !strings.HasPrefix(name, "time.") && !strings.HasPrefix(name, "sync.") {
				break
			}
		}
	}
	return place
}

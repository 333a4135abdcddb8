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

// Goroutines inherit their parent's profiler labels. This distinguishes a machine's goroutines from those of other
// tests.
const label = "fsmtest"

var labelled atomic.Int64

const goodbye = time.Second // for goroutines that have been told to end

// labelling runs f and returns the locations of the goroutines that its machines leaked.
func (rn *runner) labelling(f func()) []string {
	rn.t.Helper()
	id := strconv.FormatInt(labelled.Add(1), 10)
	pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels(label, id))) // pprof.Do would hide the test's line from reports
	f()
	pprof.SetGoroutineLabels(context.Background())
	for wait, until := time.Millisecond, time.Now().Add(goodbye); ; wait *= 2 {
		left := leftOver(id, rn.made)
		if len(left) == 0 || time.Now().After(until) {
			return left
		}
		time.Sleep(wait)
	}
}

// leftOver reads Go's goroutine profile. A goroutine that was started once, and not per machine, belongs to a library.
func leftOver(id string, machines int) []string {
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
		out = append(out, fmt.Sprintf("%d at %s", n, standing(stack)))
	}
	return out
}

// standing returns the function and file in which a goroutine is blocked, ignoring runtime frames.
func standing(stack string) string {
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

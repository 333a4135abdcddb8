package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"
)

// result describes one search. The times are CPU time.
type result struct {
	found           bool
	steps           uint64 // 0 if found is set
	startUp, search time.Duration
}

// search runs the tool until it finds a bug or has used the budget.
func (t tool) search(bug, seed int) (r result, err error) {
	var stdout, stderr output
	cmd := t.command(bug, seed)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Start(); err != nil {
		return r, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()

	began, stopped := t.begins == "", false
	for running := true; running; {
		var now time.Duration
		select {
		case <-ended: // both tools fail when they are interrupted or find a bug
			running, now = false, cpuOfEnded(cmd)
		case <-time.After(10 * time.Millisecond):
			now = cpuOfRunning(cmd.Process.Pid)
		}

		text := stdout.String() + stderr.String()
		if !began {
			began = strings.Contains(text, t.begins)
			r.startUp = max(r.startUp, now)
		}
		if !began || stopped {
			continue
		}

		r.search = max(r.search, now-r.startUp)
		r.found = strings.Contains(text, t.finds)
		if stopped = r.found || r.search >= *budget; stopped {
			_ = cmd.Process.Signal(os.Interrupt) // it may have ended
		}
	}
	if r.found {
		return r, nil
	}

	var counts struct{ Steps uint64 }
	if !stopped || json.Unmarshal([]byte(stdout.String()), &counts) != nil || counts.Steps == 0 {
		return r, fmt.Errorf("%v has ended unexpectedly:\n%s%s", cmd, &stdout, &stderr)
	}
	r.steps = counts.Steps
	return r, nil
}

// output collects what a running process prints.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// cpuOfEnded returns the CPU time of a command and its children.
func cpuOfEnded(cmd *exec.Cmd) time.Duration {
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}

// cpuOfRunning returns the CPU time of a process and its ended children, or 0 if it has just ended.
func cpuOfRunning(pid int) (total time.Duration) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0
	}

	// These are utime, stime, cutime and cstime of proc_pid_stat(5), in hundredths of a second.
	afterName := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	for _, field := range afterName[11:15] {
		ticks, _ := strconv.Atoi(field)
		total += time.Duration(ticks) * 10 * time.Millisecond
	}
	return total
}

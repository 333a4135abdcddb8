package main

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// Limits of one trial. A mutant may loop or allocate without end.
const (
	maxWall     = 6 * time.Minute
	maxResident = 4 << 30
)

// lane runs one trial at a time, with its own state file and copies of the programs.
type lane struct {
	dir     string
	mutants []mutant
	user    *syscall.Credential // nil for the current user
}

func newLane(e *experiment) (*lane, error) {
	l := &lane{dir: filepath.Join(e.dir, fmt.Sprintf("lane-%010d", rand.Uint32())), mutants: e.mutants, user: e.user}
	home := filepath.Join(l.dir, "home")
	return l, errors.Join(os.MkdirAll(home, 0o755), l.handOver(home))
}

// handOver makes path belong to the user who runs the trials.
func (l *lane) handOver(path string) error {
	if l.user == nil {
		return nil
	}
	return os.Chown(path, int(l.user.Uid), int(l.user.Gid))
}

// program returns the path of the lane's copy of a built program.
func (l *lane) program(name string) (string, error) {
	path := filepath.Join(l.dir, name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	code, err := os.ReadFile(filepath.Join(filepath.Dir(l.dir), name))
	if err != nil {
		return "", err
	}
	// A child that another lane forked now would hold the file open for writing, and exec would fail with ETXTBSY.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return path, os.WriteFile(path, bytes.ReplaceAll(code, []byte(laneMarker), []byte(filepath.Base(l.dir))), 0o755)
}

// run runs t with the mutant of that ID, or with none, and ends it after the CPU time limit.
func (l *lane) run(t trial, id string, limit time.Duration) (r result, err error) {
	state, statePath := make([]byte, len(l.mutants)), filepath.Join(l.dir, "state")
	for i, m := range l.mutants {
		if m.ID == id {
			state[i] = active
		}
	}
	temp, err := os.MkdirTemp("", "m") // short, since it holds Unix sockets
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(temp)
	program, err := l.program(t.program)
	err = errors.Join(err, l.handOver(temp), os.WriteFile(statePath, state, 0o644), l.handOver(statePath))
	if err != nil {
		return r, err
	}
	var out bytes.Buffer
	command := exec.Command(program, t.args...)
	command.Dir, command.Stdout, command.Stderr, command.WaitDelay = t.dir, &out, &out, 10*time.Second
	command.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + filepath.Join(l.dir, "home"), "TMPDIR=" + temp,
		longtest.Setting}
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL, Credential: l.user}
	if err := command.Start(); err != nil {
		return r, err
	}
	r = result{Mutant: id, Trial: t.name, Outcome: hang}
	if r.CPU, r.Detail = await(command, limit); r.Detail == "" {
		r.Outcome, r.Detail = t.judge(out.String(), command.ProcessState.Success())
	}
	state, err = os.ReadFile(statePath)
	for i, flags := range state {
		if flags&infected != 0 && (id == "" || flags&active != 0) {
			r.Infected = append(r.Infected, l.mutants[i].ID)
		}
	}
	return r, err
}

// await waits for a started command, and returns its CPU time. If it exceeds a limit, await kills it with all its
// descendants, and names the limit.
func await(command *exec.Cmd, limit time.Duration) (cpu time.Duration, exceeded string) {
	exited := make(chan error, 1)
	go func() { exited <- command.Wait() }()
	for began := time.Now(); ; {
		select {
		case <-exited:
			return max(cpu, command.ProcessState.UserTime()+command.ProcessState.SystemTime()), exceeded
		case <-time.After(2 * time.Second):
		}
		pids, used, resident := processTree(command.Process.Pid)
		if cpu = max(cpu, used); cpu > limit || resident > maxResident || time.Since(began) > maxWall {
			exceeded = fmt.Sprintf("killed at %v of CPU time and %d MiB, after %.0f s", cpu, resident>>20,
				time.Since(began).Seconds())
			for _, pid := range pids {
				_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
			}
		}
	}
}

// processTree returns root and its descendants, with their total CPU time and resident bytes. Replicas and simulations
// have process groups of their own.
func processTree(root int) (pids []int, cpu time.Duration, resident int) {
	const tick, firstField, ppid, utime, rss = 10 * time.Millisecond, 3, 4, 14, 24 // see proc_pid_stat(5)
	stats, children := map[int][]string{}, map[int][]int{}
	field := func(pid, i int) int {
		n, _ := strconv.Atoi(stats[pid][i-firstField])
		return n
	}
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range paths {
		if text, err := os.ReadFile(path); err == nil && len(text) > 0 {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			stats[pid] = strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
			children[field(pid, ppid)] = append(children[field(pid, ppid)], pid)
		}
	}
	if stats[root] != nil {
		pids = []int{root}
	}
	for i := 0; i < len(pids); i++ {
		pid := pids[i]
		pids = append(pids, children[pid]...)
		cpu += tick * time.Duration(field(pid, utime)+field(pid, utime+1)+field(pid, utime+2)+field(pid, utime+3))
		resident += field(pid, rss) * os.Getpagesize()
	}
	return pids, cpu, resident
}

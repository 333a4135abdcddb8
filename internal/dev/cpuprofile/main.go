//go:build linux

package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

const (
	// sampleInterval bounds the time that each process can lose to its parent's entry.
	sampleInterval = 200 * time.Millisecond
	// printedEntries is the length of the printed list.
	printedEntries = 10
	// setChildSubreaper is PR_SET_CHILD_SUBREAPER of prctl(2).
	setChildSubreaper = 36
)

var procFS = os.DirFS("/proc")

func main() {
	if len(os.Args) < 3 {
		fmt.Fprintln(os.Stderr, "usage: cpuprofile FILE COMMAND...")
		os.Exit(2)
	}
	file := os.Args[1]

	p := newProfile(procFS, os.Getpid())
	status, err := run(p, os.Args[2:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "cpuprofile:", err)
		os.Exit(2)
	}

	total, lines := p.report()
	fmt.Printf("%.0f s of CPU time; %s has all packages and scripts, and these cost most:\n", total.Seconds(), file)
	fmt.Print(strings.Join(lines[:min(printedEntries, len(lines))], ""))
	if err := os.WriteFile(file, []byte(strings.Join(lines, "")), 0o666); err != nil {
		fmt.Fprintln(os.Stderr, "cpuprofile:", err) // the tests' result stands
	}

	if status.Signaled() {
		os.Exit(128 + int(status.Signal()))
	}
	os.Exit(status.ExitStatus())
}

// run runs a command, and samples its processes into p until it has ended.
func run(p *profile, command []string) (syscall.WaitStatus, error) {
	// A detached cluster outlives its parent. If init adopted it, its time would be missing from the total.
	if _, _, errno := syscall.RawSyscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); errno != 0 {
		fmt.Fprintln(os.Stderr, "cpuprofile: detached processes may be missed:", errno)
	}

	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return 0, err
	}

	var status syscall.WaitStatus
	ended := make(chan error)
	go func() { ended <- reapUntil(cmd.Process.Pid, &status) }()

	for ticks := time.Tick(sampleInterval); ; {
		select {
		case <-ticks:
			p.sample(procFS)
		case err := <-ended:
			p.sample(procFS)
			return status, err
		}
	}
}

// reapUntil waits for children, adopted ones too, until the process pid has ended.
func reapUntil(pid int, status *syscall.WaitStatus) error {
	for {
		ended, err := syscall.Wait4(-1, status, 0, nil)
		if ended == pid || err != nil && err != syscall.EINTR {
			return err
		}
	}
}

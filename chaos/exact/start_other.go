//go:build !linux || !amd64

package exact

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// Run is a program that has been started. There is none on this system.
type Run struct{}

// Start returns an error: deterministic runs need linux/amd64.
func Start(*exec.Cmd, Options) (*Run, error) {
	return nil, fmt.Errorf("exact runs need Linux on amd64, and this is %s on %s", runtime.GOOS, runtime.GOARCH)
}

// Wait waits for the program to exit.
func (*Run) Wait() error { return nil }

// Choices returns how many times the seed departed from the default schedule.
func (*Run) Choices() int { return 0 }

// Delay returns the virtual time during which the seed delayed at least one goroutine.
func (*Run) Delay() time.Duration { return 0 }

// Lacks lists the features that the system did not support.
func (*Run) Lacks() []string { return nil }

// Finding returns the deadlock, the leak or the timeout that was found, or nil.
func (*Run) Finding() *Finding { return nil }

// CheckedLeaks reports whether the check for leaks has run.
func (*Run) CheckedLeaks() bool { return false }

// ReachedOut reports whether the program tried to leave its private network.
func (*Run) ReachedOut() bool { return false }

// Doubts returns the reasons why another run of the same seed may differ.
func (*Run) Doubts() []string { return nil }

// Signal forwards a signal to the program.
func (*Run) Signal(os.Signal) {}

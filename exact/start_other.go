//go:build !linux || !amd64

package exact

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"time"
)

// Options say how a program runs. The zero value is a run with seed 0.
type Options struct {
	Seed    uint64
	Orders  bool
	Choices int
	Quit    bool
	Next    bool
	Light   bool
	Calm    bool
	FakePID bool
	Journal io.Writer
}

// Run is a program that has been started. There is none on this system.
type Run struct{}

// Start returns an error: runs are exact on Linux with an amd64 processor only.
func Start(*exec.Cmd, Options) (*Run, error) {
	return nil, fmt.Errorf("exact runs need Linux on amd64, and this is %s on %s", runtime.GOOS, runtime.GOARCH)
}

// Wait is exec.Cmd.Wait.
func (*Run) Wait() error { return nil }

// Choices is how often the seed chose another order than the usual one.
func (*Run) Choices() int { return 0 }

// Delay is for how long the seed held back at least one goroutine.
func (*Run) Delay() time.Duration { return 0 }

// Lacks names what the system did not grant the run.
func (*Run) Lacks() []string { return nil }

// Doubts are the reasons for which another run of the same seed may differ.
func (*Run) Doubts() []string { return nil }

// Signal hands the program a signal.
func (*Run) Signal(os.Signal) {}

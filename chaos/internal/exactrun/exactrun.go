// Package exactrun holds the code that simulated and real runs share when they run deterministically under package
// exact.
package exactrun

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/workload"
)

// Seed returns the seed for all randomness that a plan does not determine. It combines the plan's seed with order, the
// number that selects one ordering of concurrent events (--order).
func Seed(plan, order uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15
	return plan ^ order*odd
}

// stateLink is the name under which a child finds the stored state in its directory.
const stateLink = "state"

// LinkState creates a symbolic link in dir to the load's stored state, and returns a copy of load that refers to the
// state by that link's name. A load without a stored state is returned unchanged.
func LinkState(dir string, load *workload.Load) (*workload.Load, error) {
	if load.Start() == nil {
		return load, nil
	}
	linked, state := *load, *load.State
	target, err := filepath.Abs(state.Checkpoint)
	if err != nil {
		return nil, err
	}
	linked.State, state.Checkpoint = &state, stateLink
	return &linked, os.Symlink(target, filepath.Join(dir, stateLink))
}

// FirstDifference compares the history files at the two paths, and describes the first event in which they differ. It
// returns "" if they are equal.
func FirstDifference(first, second string) (string, error) {
	var lines [2]*bufio.Reader
	for i, path := range []string{first, second} {
		f, err := os.Open(path)
		if err != nil {
			return "", err
		}
		defer f.Close()
		lines[i] = bufio.NewReader(f)
	}
	for n := 1; ; n++ {
		a, errA := lines[0].ReadString('\n')
		b, errB := lines[1].ReadString('\n')
		if a != b {
			return fmt.Sprintf("event %d is %s in one run and %s in the other", n-1, orNothing(a), orNothing(b)), nil
		}
		for _, err := range []error{errA, errB} {
			if err != nil && !errors.Is(err, io.EOF) {
				return "", err
			}
		}
		if errA != nil {
			return "", nil
		}
	}
}

func orNothing(event string) string {
	if event = strings.TrimSpace(event); event == "" {
		return "none"
	}
	return event
}

package fsmcheck_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// toss returns a value that no variation controls, as the order of goroutines would be. It asks the test's coin.
func toss() string {
	name := fmt.Sprintf("toss-%d-%d", os.Getpid(), time.Now().UnixNano())
	fmt.Println(name)
	for {
		if side, _ := os.ReadFile(name); len(side) > 0 {
			return string(side)
		}
		time.Sleep(time.Millisecond)
	}
}

// coin reads what machines print, and answers each toss with the next of its sides.
type coin struct {
	dir, sides string
	tosses     int
	unread     string
}

func (c *coin) Write(p []byte) (int, error) {
	lines := strings.Split(c.unread+string(p), "\n")
	c.unread = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		if !strings.HasPrefix(line, "toss-") {
			continue
		}
		side := c.sides[c.tosses%len(c.sides)]
		c.tosses++
		if err := os.WriteFile(filepath.Join(c.dir, line), []byte{side}, 0o600); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

// The toy's snapshots are right, but its Apply stores a toss. Two plain runs may agree by chance, and the runs of a
// later check differ.
func TestNondeterminismIsNotBlamedOnSnapshots(t *testing.T) {
	longtest.Require(t, "starts many processes")
	p, o := toyRun(t, "tosses")
	o.Output = &coin{dir: p.Dir, sides: "thhtttthththhttththhtththtthhththhhthththhhhttthttthththhhttt"}

	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{logOf("add a")}, o)
	if word, text := textOf(check(t, result, err)); word != "1 of nondeterminism" {
		t.Errorf("got %s:\n%s", word, text)
	}
}

// One toss differs from all others. Whichever run gets it, a toy that always loses its tosses in Restore must not pass.
func TestARareDifferenceHidesNoDefect(t *testing.T) {
	longtest.Require(t, "starts many processes")
	for odd := 10; odd < 20; odd++ { // the confirmation has these
		p, o := toyRun(t, "tosses-and-loses")
		o.Output = &coin{dir: p.Dir, sides: strings.Repeat("h", odd) + "t" + strings.Repeat("h", 10_000)}

		result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{logOf("add a")}, o)
		if word, text := textOf(check(t, result, err)); word == "held" || strings.Contains(text, "earlier ones") {
			t.Errorf("with the odd toss at %d, got %s:\n%s", odd, word, text)
		}
	}
}

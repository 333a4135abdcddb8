//go:build linux && amd64

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// limit is how long each way may look for a failure.
const limit = 90 * time.Second

// leastSeeds is the number of seeds after which a search may fail. TestDropUpdates needs a few hundred.
const leastSeeds = 2000

// knownMisses are the tests whose published failure exactly does not find within limit.
var knownMisses = map[string]bool{
	"TestScheduler_LongRunningJobs": true,
	"TestLongRunningQPS":            true,
	"TestRaft_LiveBootstrap":        true,
	"TestGoCollectorGC":             true,
	"TestClientUnsupportedKex":      true,
}

// flaky is a line of testdata/flaky.txt.
type flaky struct {
	source, test string
	count        int
	symptom      string
	folder       string // has a module that requires source, and the test binaries
}

// TestPublishedFlakyTests compares exactly with plain repetition: make flaky. It fails if exactly misses
// a failure that is not in knownMisses, or if the printed command does not repeat a failure.
func TestPublishedFlakyTests(t *testing.T) {
	folder := os.Getenv("LOCKSTEP_FLAKY")
	if folder == "" {
		t.Skip("make flaky runs this: it downloads and builds other people's modules")
	}
	goCommand(t, ".", "build", "-o", filepath.Join(folder, "exactly"), ".")
	for _, f := range readFlaky(t, folder) {
		t.Run(f.test, func(t *testing.T) {
			t.Run("exactly", func(t *testing.T) { f.search(t, f.build(t, "plain.test")) })
			t.Run("plain", func(t *testing.T) { f.repeat(t, f.build(t, "plain.test")) })
			t.Run("race", func(t *testing.T) { f.repeat(t, f.build(t, "race.test", "-race"), "-test.cpu=1,2,4") })
		})
	}
}

func readFlaky(t *testing.T, folder string) (all []flaky) {
	text, err := os.ReadFile("testdata/flaky.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		var f flaky
		if _, err := fmt.Sscan(line, &f.source, &f.test, &f.count); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		f.symptom, f.folder = strings.Join(words[3:], " "), filepath.Join(folder, strings.ReplaceAll(filepath.Base(f.source), "@", "-"))
		all = append(all, f)
	}
	return all
}

// build makes a test binary unless it is there, and returns its path from the folder.
func (f flaky) build(t *testing.T, name string, flags ...string) string {
	if _, err := os.Stat(filepath.Join(f.folder, name)); err != nil {
		if err := errors.Join(os.MkdirAll(f.folder, 0o755), os.WriteFile(filepath.Join(f.folder, "go.mod"), []byte("module flaky\ngo 1.26\n"), 0o644)); err != nil {
			t.Fatal(err)
		}
		path, _, _ := strings.Cut(f.source, "@")
		goCommand(t, f.folder, "get", "-t", f.source)
		goCommand(t, f.folder, append([]string{"test", "-mod=mod", "-vet=off", "-c", "-o", name, path}, flags...)...)
	}
	return "./" + name
}

// run runs a command with loopback only, and interrupts it at the deadline. It says whether the command failed before
// that.
func (f flaky) run(t *testing.T, deadline time.Time, args ...string) (out, errs string, failed bool) {
	ctx, cancel := context.WithDeadline(t.Context(), deadline)
	defer cancel()
	c := exec.CommandContext(ctx, "unshare", append([]string{"-rn", "sh", "-c", `ip link set lo up && exec "$@"`, "sh"}, args...)...)
	var o, e bytes.Buffer
	c.Dir, c.Env, c.Stdout, c.Stderr = f.folder, []string{"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, &o, &e
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(os.Interrupt) }, 10*time.Second
	err := c.Run()
	return o.String(), e.String(), err != nil && ctx.Err() == nil
}

var noneFailed = regexp.MustCompile(`exactly: (\d+) seeds in`)

// search tries seeds for the time limit. A failure that exactly is known to find then gets leastSeeds seeds, however
// long they take, so that a slow or busy machine does not miss it.
func (f flaky) search(t *testing.T, binary string) {
	next, found := f.searchSeeds(t, binary, [2]int{1, 1_000_000}, limit)
	if found || knownMisses[f.test] {
		return
	}
	if _, found = f.searchSeeds(t, binary, [2]int{next, leastSeeds}, time.Hour); !found {
		t.Errorf("no seed reproduced the published failure within %v or %d seeds", limit, leastSeeds)
	}
}

// searchSeeds tries a range of seeds until one fails with the symptom. It also returns the seed at which to go on.
func (f flaky) searchSeeds(t *testing.T, binary string, seeds [2]int, timeout time.Duration) (next int, found bool) {
	began, first := time.Now(), seeds[0]
	for first <= seeds[1] && time.Since(began) < timeout {
		out, errs, _ := f.run(t, began.Add(timeout), "../exactly", "-seeds", fmt.Sprint(first, "-", seeds[1]), "--", binary,
			"-test.run=^"+f.test+"$", fmt.Sprint("-test.count=", f.count))
		if !seedFails.MatchString(errs) {
			t.Logf("none in %d runs", (first-1+number(t, noneFailed, errs))*f.count)
			break
		}
		seed := number(t, seedFails, errs)
		if first = seed + 1; !strings.Contains(out, f.symptom) {
			t.Logf("seed %d fails in another way:\n%s", seed, ending(out))
			continue
		}
		t.Logf("seed %d: %d runs, %.1f s:\n%s", seed, seed*f.count, time.Since(began).Seconds(), ending(out))
		_, printed, _ := strings.Cut(errs, "To repeat it:\n")
		// The command's own remarks follow the program's output.
		if again, _, failed := f.run(t, time.Now().Add(limit), "sh", "-c", "exec 2>&1 "+printed); !failed || !strings.HasPrefix(again, out) {
			t.Errorf("%sdoes not repeat it:\n%s", printed, ending(again))
		}
		return first, true
	}
	return first, false
}

// repeat runs the test without exactly until it fails in any way. The count begins small, so that a slow test gets each
// value of -test.cpu.
func (f flaky) repeat(t *testing.T, command ...string) {
	began, runs := time.Now(), 0
	command = append(command, "-test.run=^"+f.test+"$", "-test.failfast", "-test.v")
	for count := 2 * f.count; time.Since(began) < limit; count = min(4*count, 10_000) {
		out, errs, failed := f.run(t, began.Add(limit), append(command, fmt.Sprint("-test.count=", count))...)
		if runs += strings.Count(out, "=== RUN   "+f.test+"\n"); runs == 0 {
			t.Fatalf("the test did not run:\n%s%s", out, errs)
		}
		if failed {
			t.Logf("%d runs, %.1f s:\n%s", runs, time.Since(began).Seconds(), ending(out+errs))
			return
		}
	}
	t.Logf("none in %d runs", runs)
}

func ending(text string) string { return text[max(0, len(text)-400):] }

//go:build linux && amd64

package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// cases is the test binary of testdata/cases.
type cases string

// TestCases runs exactly on tests that hang, leak, fail now and then, or are correct but hard to run.
func TestCases(t *testing.T) {
	needTracing(t)
	longtest.Require(t, "builds programs and runs many seeds")
	program := filepath.Join(t.TempDir(), "cases.test")
	goCommand(t, "testdata/cases", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", program)
	c := cases(program)
	t.Run("Deadlocks", c.deadlocks)
	t.Run("Unfinished", c.unfinished)
	t.Run("Leaks", c.leaks)
	t.Run("CorrectTests", c.correctTests)
	t.Run("HostNetwork", c.hostNetwork)
	t.Run("AllFailures", c.allFailures)
	t.Run("SeedsSurvive", c.seedsSurvive)
	t.Run("Stops", c.stops)
	t.Run("GoTest", c.goTest)
}

// run runs exactly with flags on some tests, and checks that its output has the texts in want.
func (c cases) run(t *testing.T, code int, flags, tests string, want ...string) string {
	t.Helper()
	pattern, more, _ := strings.Cut(tests, " ")
	args := append(strings.Fields(flags), string(c), "-test.run=^Test("+pattern+")$")
	out, errs := command(t, code, append(args, strings.Fields(more)...)...)
	for _, text := range want {
		if !strings.Contains(out+errs, text) {
			t.Errorf("exactly %s, %s: no %q in:\n%s%s", flags, tests, text, out, errs)
		}
	}
	return out + errs
}

func (c cases) deadlocks(t *testing.T) {
	for _, test := range []string{"Bare", "WithListener", "WithTicker -test.timeout=10m"} {
		name, _, _ := strings.Cut(test, " ")
		out := c.run(t, exitFound, "-seeds 1-500", test,
			"deadlock in Test"+name, "[sync.Mutex.Lock", "hang_test.go:16", "It fails again in the same way.")
		c.run(t, exitFound, fmt.Sprint("-orders -seed ", number(t, seedFails, out)), test, "deadlock in Test"+name)
	}
	c.run(t, exitFound, "", "NeverIdle", "deadlock in TestNeverIdle")
	c.run(t, 0, "", "LongWait") // it is inspected on the way
}

func (c cases) unfinished(t *testing.T) {
	out := c.run(t, exitUnfinished, "-seeds 1-2 -limit 1s", "Endless", "unfinished", "seed 1 is unfinished", "-limit 1s")
	if strings.Contains(out, "none failed") {
		t.Error(out)
	}
}

func (c cases) leaks(t *testing.T) {
	c.run(t, 0, "-seeds 1-4", "FirstAnswer")
	out := c.run(t, exitFound, "-leaks -all -seeds 1-8", "FirstAnswer",
		"8 of 8 seeds", "[chan send (leaked)]", " -leaks ")
	if strings.Contains(out, "may differ") {
		t.Error(out)
	}
	c.run(t, exitFound, "-leaks -seeds 1-500", "Locks", "leak_test.go:13")
	c.run(t, 0, "-leaks", "Locks")
	c.run(t, exitFound, "-leaks", "GlobalLock", "[sync.Mutex.Lock")
	c.run(t, exitFound, "-leaks", "LateLeak", "TestLateLeak.func1")
	c.run(t, exitFound, "-leaks", "LabeledLeak", "labels_test.go", `"a [b]: c"`)
	c.run(t, 0, "-leaks -seeds 1-8", "NoLeak|Immortals", "PASS")
	c.run(t, 0, "-leaks", "NoLeak -test.list=NoLeak", notChecked)
	if _, errs := command(t, exitFailed, "-leaks", "true"); !strings.Contains(errs, "needs a test binary") {
		t.Error(errs)
	}
}

func (c cases) correctTests(t *testing.T) {
	t.Chdir(t.TempDir()) // TestFile writes there
	c.run(t, 0, "-seeds 1-8", "Age")
	c.run(t, 0, "-seeds 1-8", "Port")
	c.run(t, 0, "-seeds 1-8 -net host", "File")
	c.run(t, 0, "-seed 7", "KillEndsSleep -test.v", "(1.00s)")
	for seed := range 4 {
		c.run(t, 0, fmt.Sprint("-check -seed ", seed), "Kill -test.v")
	}
	for _, test := range []string{"Stress", "Yields"} {
		if out := c.run(t, 0, "", test); strings.Contains(out, "may differ") {
			t.Error(out)
		}
	}
	if out := c.run(t, 0, "-net private", "NoLeak"); strings.Contains(out, "without a network") {
		facility.Skip(t, out, facility.Namespaces)
	}
	c.run(t, 0, "-check", "FirstFreePort -test.v", "port 18500")
	if out := c.run(t, 0, "-seeds 1-8", "Port"); strings.Contains(out, "begins again") {
		t.Error(out)
	}
}

// hostNetwork: a private network must neither fail a test nor make it skip.
func (c cases) hostNetwork(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	own, _ := os.Readlink("/proc/self/ns/net")
	t.Setenv("NEIGHBOUR", l.Addr().String())
	t.Setenv("NETWORK", own)
	for _, flags := range []string{"-seeds 1-2", "-check"} {
		c.run(t, 0, flags, "Neighbour -test.v", "--- PASS")
		c.run(t, 0, flags, "SameNetwork")
	}
}

func (c cases) allFailures(t *testing.T) {
	out := c.run(t, 1, "-all -seeds 1-60", "Deadline|Race")
	for _, test := range []string{"Deadline", "Race"} {
		seed := number(t, regexp.MustCompile(`Test`+test+` +\d+ of 60 seeds +first seed (\d+)`), out)
		c.run(t, 1, fmt.Sprint("-orders -seed ", seed), "Deadline|Race", "--- FAIL: Test"+test)
	}
}

// seedsSurvive: failing seeds still fail with -test.v, alone, in another environment, and with more calls of t.Log.
func (c cases) seedsSurvive(t *testing.T) {
	const seeds, atLeast = 10, 9
	folder := t.TempDir()
	source, err := os.ReadFile("testdata/cases/lostupdate_test.go")
	if err != nil {
		t.Fatal(err)
	}
	source = regexp.MustCompile(`// (EDIT|LOG)`).ReplaceAll(source, []byte(`t.Log("$1", a.n)`))
	overlay := fmt.Appendf(nil, `{"Replace": {"lostupdate_test.go": %q}}`, filepath.Join(folder, "edited.go"))
	for name, text := range map[string][]byte{"edited.go": source, "overlay.json": overlay} {
		if err := os.WriteFile(filepath.Join(folder, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	edited := filepath.Join(folder, "cases.test")
	goCommand(t, "testdata/cases", "test", "-c", "-vet=off", "-ldflags=-s -w", "-o", edited,
		"-overlay", filepath.Join(folder, "overlay.json"))
	const both = "-test.run=^Test(Other|LostUpdate)$"
	survived := map[string]int{}
	changes := map[string][]string{"-test.v": {string(c), both, "-test.v"}, "t.Log": {edited, both},
		"-test.run": {string(c), "-test.run=^TestLostUpdate$"}, "environment": {string(c), both}}
	for seed, n := 0, 0; n < seeds; n++ {
		seed = number(t, seedFails, c.run(t, 1, fmt.Sprint("-seeds ", seed+1, "-2000"), "Other|LostUpdate"))
		for change, program := range changes {
			run := exec.Command(os.Args[0], append([]string{"-orders", "-seed", fmt.Sprint(seed)}, program...)...)
			if run.Env = []string{"COMMAND=1"}; change != "environment" {
				run.Env = append(os.Environ(), "COMMAND=1")
			}
			if out, _ := run.Output(); bytes.Contains(out, []byte("got 1, want 2")) {
				survived[change]++
			}
		}
	}
	for change := range changes {
		if survived[change] < atLeast {
			t.Errorf("%s: %d of %d seeds still fail, want %d", change, survived[change], seeds, atLeast)
		}
	}
}

// stops bounds the cost of a timer by the number of events, which does not depend on the machine.
func (c cases) stops(t *testing.T) {
	const ticks, perTick = 3000, 6
	journal := filepath.Join(t.TempDir(), "journal")
	c.run(t, 0, "-orders -seed 2 -journal "+journal, "Ticks")
	events, err := os.ReadFile(journal)
	if n := bytes.Count(events, []byte("\n")); err != nil || n < ticks || n > perTick*ticks {
		t.Errorf("%d events for %d ticks, want 1 to %d for each: %v", n, ticks, perTick, err)
	}
}

// goTest: go test hides the output of a package that passes, and takes its events from the output.
func (c cases) goTest(t *testing.T) {
	goTest := func(flags string, args ...string) (string, error) {
		run := exec.Command("go", append([]string{"test", "-vet=off", "-exec", os.Args[0] + " " + flags}, args...)...)
		run.Dir, run.Env = "testdata/cases", append(os.Environ(), "COMMAND=1")
		out, err := run.CombinedOutput()
		return string(out), err
	}
	out, err := goTest("-seeds 1-8", "-json", "-run=TestOther", "lostupdate_test.go")
	if err != nil || !regexp.MustCompile(`"Action":"pass".*"Test":"TestOther"`).MatchString(out) {
		t.Errorf("%v:\n%s", err, out)
	}
	out, _ = goTest("-seeds 1-500", "lostupdate_test.go")
	out, err = goTest(fmt.Sprint("-why -seed ", number(t, seedFails, out)), "lostupdate_test.go")
	if err == nil || !strings.Contains(out, "this goroutine lost the processor") {
		t.Errorf("%v:\n%s", err, out)
	}
}

//go:build linux && amd64

package fsmtest_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/exact"
	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

func needExactRuns(t *testing.T) {
	longtest.Require(t, "needs clusters")
	run, err := exact.Start(exec.Command(os.Args[0], "-test.run=^$"), exact.Options{})
	if errors.Is(err, syscall.EPERM) {
		if strings.Contains(os.Getenv("LOCKSTEP_FACILITIES"), "ptrace") {
			t.Fatal("the host offers ptrace, but the test cannot use it:", err)
		}
		t.Skip("needs ptrace:", err)
	} else if err != nil {
		t.Fatal("exact runs fail although tracing was not denied:", err)
	}
	if err := run.Wait(); err != nil {
		t.Fatal(err)
	}
}

// luckyMachine fails in a cluster that has had a few leaders. Its error shows the runtime's random numbers, the time and an address.
type luckyMachine struct {
	toy
	outside func() any // more for the error
}

func (m *luckyMachine) Apply(l *raft.Log) any {
	if l.AppendedAt.Year() == 2000 && l.Term > 3 {
		panic(fmt.Sprintf("%x %v %p %v", rand.Uint64(), time.Now().UnixNano(), l, m.outside()))
	}
	return m.toy.Apply(l)
}

func lucky(outside func() any) fsmtest.Options {
	return fsmtest.Options{Command: toyCommand, Commands: 4, Seeds: 12, New: func(testing.TB) raft.FSM {
		m := &luckyMachine{outside: outside}
		m.init()
		return m
	}}
}

// TestFailingInClusters is a user's test with a set-up that differs each time, and two calls of Run in a subtest.
func TestFailingInClusters(t *testing.T) {
	if os.Getenv("FSMTEST_FAILING") == "" {
		t.Skip("other tests run it")
	}
	t.Setenv("FSMTEST_HOME", t.TempDir()+strings.Repeat("/.", rand.IntN(200)))
	t.Chdir("public")
	t.Run("store", func(t *testing.T) {
		fsmtest.Run(t, fsmtest.Options{New: plain[counterMachine], Command: toyCommand, Seeds: 1})
		fsmtest.Run(t, lucky(func() any { return len(os.Getenv("FSMTEST_HOME")) + os.Getpid() }))
	})
}

func TestPrintedCommandRepeatsTheReportOfACluster(t *testing.T) {
	needExactRuns(t)
	t.Parallel()
	dir, report := t.TempDir(), regexp.MustCompile(`(?s)Apply failed.*to repeat it: go test -run '([^']*)' (\S+)`)
	run := func(built string, args ...string) []string {
		program := filepath.Join(dir, built, "x.test") // go test builds it anew, in another folder
		if out, err := exec.Command("install", "-D", os.Args[0], program).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		command := exec.Command(program, args...)
		command.Env = append(os.Environ(), "FSMTEST_FAILING=1", "TMPDIR="+dir, "OLDPWD="+built)
		out, _ := command.CombinedOutput()
		words := report.FindStringSubmatch(string(out))
		if words == nil || !strings.Contains(string(out), "runs were exact") {
			t.Fatalf("want a report from exact runs:\n%s", out)
		}
		return words
	}
	first := run("a", "-test.run=FailingInClusters", "-test.v")
	again := run(strings.Repeat("b", 99), "-test.run="+first[1], first[2])
	if !slices.Equal(strings.Fields(first[0]), strings.Fields(again[0])) {
		t.Errorf("first:\n%s\nagain:\n%s", first[0], again[0])
	}
}

// Sources of nondeterminism that the starter cannot control are reported, and do not change the verdict.
func TestRunsThatAreNotExactSaySo(t *testing.T) {
	correct := func(setUp func()) fsmtest.Options {
		return fsmtest.Options{Command: toyCommand, Commands: 4, Seeds: 2, New: func(testing.TB) raft.FSM {
			setUp()
			return newToy()
		}}
	}
	for name, c := range map[string]struct {
		options  fsmtest.Options
		failures int
		says     []string
	}{
		"doubt": {correct(func() { os.Getppid() }), 0, []string{"number of a process", "tested 8 simulated"}},
		"set-up": {correct(func() {
			if os.TempDir() == "/proc/self/fd/3" {
				panic("not here")
			}
		}), 0, []string{"panic: not here", "tested 8 simulated"}},
		"unseen chance": {lucky(func() any {
			number, _ := os.Readlink("/proc/self")
			return number
		}), 1, []string{"ran differently"}},
	} {
		t.Run(name, func(t *testing.T) {
			if os.Getenv("FSMTEST_CHILD") == "" {
				needExactRuns(t)
			}
			t.Parallel()
			heard := &recorder{TB: t}
			fsmtest.Run(heard, c.options)
			if len(heard.failures) != c.failures || len(heard.notes) > 0 {
				t.Errorf("failures: %s\nnotes: %s", heard.failures, heard.notes)
			}
			for _, want := range append(c.says, "were not exact") {
				if !strings.Contains(heard.log, want) {
					t.Errorf("the log lacks %q", want)
				}
			}
		})
	}
}

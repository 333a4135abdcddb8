//go:build linux && amd64

package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// TestMain lets this binary be the command, and the programs that the tests run with it.
func TestMain(m *testing.M) {
	switch {
	case len(os.Args) > 1 && os.Args[1] == "dice":
		fmt.Println(rand.Uint64())
		os.Exit(0)
	case len(os.Args) > 1 && os.Args[1] == "rare":
		time.Sleep(time.Hour)
		if n := rand.IntN(10); n == 0 {
			fmt.Println("it failed, it's", time.Now())
			os.Exit(9)
		}
		os.Exit(0)
	case len(os.Args) > 1 && os.Args[1] == "busy":
		os.Exit(inTime())
	case len(os.Args) > 1 && os.Args[1] == "hasty":
		os.Exit(hasty())
	case len(os.Args) > 1 && os.Args[1] == "tells":
		_ = os.WriteFile(os.Args[2], []byte("ready"), 0)
		waitForEver()
	case len(os.Args) > 1 && os.Args[1] == "number":
		fmt.Println(os.Getpid())
		os.Exit(0)
	case len(os.Args) == 2 && plain[os.Args[1]] != nil:
		plain[os.Args[1]]()
		os.Exit(0)
	case os.Getenv("COMMAND") != "" && (len(os.Args) < 2 || !strings.HasPrefix(os.Args[1], "-test.")):
		main()
	}
	os.Exit(m.Run())
}

// hasty gives a goroutine a moment to write down a result, and fails if there is none: the goroutine lost the
// processor.
func hasty() int {
	var done atomic.Bool
	go func() {
		for range 10 {
			runtime.Gosched()
		}
		done.Store(true)
	}()
	time.Sleep(time.Millisecond)
	if !done.Load() {
		return 9
	}
	return 0
}

// inTime fails if a short sleep takes long: the machine was busy.
func inTime() int {
	for range 100 {
		began := time.Now()
		if time.Sleep(time.Millisecond); time.Since(began) > 10*time.Millisecond {
			return 9
		}
	}
	return 0
}

// command runs exactly, and returns what it wrote to its output and errors.
func command(t *testing.T, want int, args ...string) (out, errs string) {
	t.Helper()
	c := exec.Command(os.Args[0], args...)
	c.Env = append(os.Environ(), "COMMAND=1", "TMPDIR="+t.TempDir())
	var o, e bytes.Buffer
	c.Stdout, c.Stderr = &o, &e
	_ = c.Run()
	if c.ProcessState == nil || c.ProcessState.ExitCode() != want {
		t.Fatalf("exactly %v: %v, want exit code %d\n%s%s", args, c.ProcessState, want, &o, &e)
	}
	return o.String(), e.String()
}

func TestSeedDecides(t *testing.T) {
	needTracing(t)
	one, errs := command(t, 0, "-seed", "1", os.Args[0], "dice")
	if again, _ := command(t, 0, "-seed", "1", os.Args[0], "dice"); again != one || errs != "" {
		t.Errorf("seed 1 gave %s and %s, %s", one, again, errs)
	}
	if two, _ := command(t, 0, "-seed", "2", os.Args[0], "dice"); two == one {
		t.Errorf("seeds 1 and 2 gave %s", one)
	}
}

// TestSearchPrintsTheCommandThatRepeats: it works as it is pasted into a shell.
func TestSearchPrintsTheCommandThatRepeats(t *testing.T) {
	needTracing(t)
	_, errs := command(t, 0, "-seeds", "1-3", os.Args[0], "dice")
	if !strings.Contains(errs, "3 seeds in ") {
		t.Errorf("a search that finds nothing: %s", errs)
	}
	out, errs := command(t, 9, "-seeds", "1-1000", "--", os.Args[0], "rare", "it's $HOME")
	if !strings.Contains(out, "it failed") || !strings.Contains(errs, "It fails again in the same way.") {
		t.Fatalf("%s\n%s", out, errs)
	}
	lines := strings.Split(strings.TrimSpace(errs), "\n")
	shell := exec.Command("sh", "-c", lines[len(lines)-1])
	shell.Env = append(os.Environ(), "COMMAND=1")
	if again, _ := shell.Output(); shell.ProcessState.ExitCode() != 9 || string(again) != out {
		t.Errorf("%s:\n%s\nthe search had shown:\n%s", lines[len(lines)-1], again, out)
	}
}

// TestWhyFindsTheChoice: with it the program fails, with one fewer it does not; the goroutines are printed.
func TestWhyFindsTheChoice(t *testing.T) {
	needTracing(t)
	_, errs := command(t, 9, "-seeds", "1-1000", os.Args[0], "busy")
	_, seed, _ := strings.Cut(errs, "exactly: seed ")
	seed, _, _ = strings.Cut(seed, " ")
	out, errs := command(t, 0, "-why", "-seed", seed, os.Args[0], "busy")
	if !strings.Contains(errs, "decides: without it seed "+seed+" passes") || !strings.Contains(out, "SIGQUIT") || !strings.Contains(out, ".inTime(") ||
		!strings.Contains(out, "this goroutine lost the processor") {
		t.Errorf("seed %s: %s\n%s", seed, errs, out)
	}
	if _, errs := command(t, exitUsage, "-why", os.Args[0], "dice"); !strings.Contains(errs, "does not fail") {
		t.Error(errs)
	}
}

// TestWhyNamesBothGoroutines: the one that should have gone on, and the one that did.
func TestWhyNamesBothGoroutines(t *testing.T) {
	needTracing(t)
	_, errs := command(t, 9, "-seeds", "1-1000", os.Args[0], "hasty")
	_, seed, _ := strings.Cut(errs, "exactly: seed ")
	seed, _, _ = strings.Cut(seed, " ")
	out, _ := command(t, 0, "-why", "-seed", seed, os.Args[0], "hasty")
	_, after, _ := strings.Cut(out, "this goroutine lost the processor")
	lost, after, _ := strings.Cut(after, "this one went on instead")
	went, _, _ := strings.Cut(after, "all goroutines at that moment")
	if !strings.Contains(lost, ".hasty") || !strings.Contains(went, " [running]:") && !strings.Contains(out, "time passed") || lost == went {
		t.Errorf("seed %s: lost the processor:%s\nwent on:%s", seed, lost, went)
	}
}

func TestCheckShowsTheFirstDifference(t *testing.T) {
	needTracing(t)
	if _, errs := command(t, 0, "-check", os.Args[0], "dice"); !strings.Contains(errs, "wrote the same") {
		t.Error(errs)
	}
	if _, errs := command(t, exitDiffer, "-check", os.Args[0], "number"); !strings.Contains(errs, "differ at line 1") {
		t.Error(errs)
	}
}

func TestBadInputIsNamed(t *testing.T) {
	needTracing(t)
	for want, args := range map[string][]string{
		"no program to run":             {"-seed", "1"},
		"invalid -seeds \"9-1\"":        {"-seeds", "9-1", "x"},
		"invalid -net \"lan\"":          {"-net", "lan", "x"},
		"invalid -limit -1s":            {"-limit", "-1s", "x"},
		"-all needs -seeds":             {"-all", "x"},
		"cannot be combined with":       {"-seeds", "1-9", "-check", "x"},
		"no such file or directory":     {"/does/not/exist"},
		"flag provided but not defined": {"-nothing"},
	} {
		code := exitUsage
		if strings.HasPrefix(args[0], "/") {
			code = exitFailed
		}
		if _, errs := command(t, code, args...); !strings.Contains(errs, want) {
			t.Errorf("%v: %s, want %s", args, errs, want)
		}
	}
}

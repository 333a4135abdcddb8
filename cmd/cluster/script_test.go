package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/lockstep-raft/lockstep/chaos/sim"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/ctl"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/testcache"
	"github.com/lockstep-raft/lockstep/internal/host/usercache"
)

func TestMain(m *testing.M) {
	// Tests neither fill nor read the developer's cache. Their commands, which run here too, use the one that they name.
	switch {
	case filepath.Base(os.Args[0]) != "cluster" && !sim.IsChild():
		os.Setenv(usercache.Variable, testcache.User())
	case os.Getenv(usercache.Variable) == "":
		os.Setenv(usercache.Variable, usercache.Off)
	}
	if sim.IsChild() {
		main()
	}
	testscript.Main(m, map[string]func(){"cluster": mainOrPlanted})
}

// TestScripts runs the scripts in testdata/script, which test the command line.
func TestScripts(t *testing.T) {
	longtest.Require(t, "starts a cluster of processes")
	testscript.Run(t, scriptParams(t, "script"))
}

// TestEndToEnd runs one real cluster, with -short too.
func TestEndToEnd(t *testing.T) { testscript.Run(t, scriptParams(t, "endtoend")) }

// scriptParams runs the scripts of a folder in testdata.
func scriptParams(t *testing.T, folder string) testscript.Params {
	kv, err := filepath.Abs(filepath.Join("..", "..", "testdata", "canister", "kv", "kv.wasm"))
	if err != nil {
		t.Fatal(err)
	}
	return testscript.Params{
		Condition: traceable,
		Setup: func(env *testscript.Env) error {
			env.Setenv("KV", kv)
			env.Setenv("CANISTERS", filepath.Dir(filepath.Dir(kv)))
			inheritSettings(env)
			env.Setenv("RELAY", filepath.Join(kv, "..", "..", "..", "relay", "relay.wat"))
			env.Defer(func() { endLeftOver(filepath.Join(env.WorkDir, "run", "lockstep", ctl.LocalName)) })
			return nil
		},
		Dir: filepath.Join("testdata", folder),
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"exits": scriptExits, "await": scriptAwait, "killreplica": scriptKillReplica, "nothingleft": scriptNothingLeft,
			"freeports": scriptFreePorts, "busyport": scriptBusyPort, "capture": scriptCapture,
			"awaitadvice": scriptAwaitAdvice, "advised": scriptAdvised, "appears": scriptAppears,
			"holdports": scriptHoldPorts, "now": scriptNow,
		},
		RequireExplicitExec: true,
	}
}

// scriptVariable names the variable by which internal/dev/cpuprofile charges a command to its test.
const scriptVariable = "LOCKSTEP_SCRIPT"

// inheritSettings passes on the variables that the Makefile and TestMain set to save CPU time, names the script, and
// keeps the folders of cluster up within it.
func inheritSettings(env *testscript.Env) {
	env.Setenv("XDG_STATE_HOME", filepath.Join(env.WorkDir, ".state"))
	env.Setenv(scriptVariable, env.T().(testing.TB).Name())
	for _, name := range []string{"GOGC", "GODEBUG", usercache.Variable} {
		env.Setenv(name, os.Getenv(name))
	}
}

// endLeftOver stops a cluster that a failed script started with --detach.
func endLeftOver(file string) {
	var known ctl.LocalCluster
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &known) == nil && known.PID > 0 {
		_ = syscall.Kill(known.PID, syscall.SIGTERM) // it may have ended meanwhile
	}
}

// patience is the timeout of every wait. No test asserts how long something takes.
const patience = 3 * time.Minute

// until waits for a condition; the script fails if it never comes.
func until(ts *testscript.TestScript, what string, holds func() bool) {
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			ts.Fatalf("still not: %s", what)
		}
	}
}

// scriptExits is "exits CODE PROGRAM ARGS…": the program must end with the code.
func scriptExits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE PROGRAM ARGS…")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	err = ts.Exec(args[1], args[2:]...)
	got := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}

// scriptAwait is "await FILE PATTERN": waits until the file matches.
func scriptAwait(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: await FILE PATTERN")
	}
	pattern := regexp.MustCompile(args[1])
	until(ts, fmt.Sprintf("%s matches %s", args[0], pattern), func() bool {
		text, err := os.ReadFile(ts.MkAbs(args[0]))
		return err == nil && pattern.Match(text)
	})
}

// scriptNow is "now NAME": sets a variable to the present time.
func scriptNow(ts *testscript.TestScript, _ bool, args []string) {
	ts.Setenv(args[0], time.Now().Format(time.RFC3339Nano))
}

// runEvent is what the scripts read of the lines of `cluster run --json`.
type runEvent struct {
	Event    string `json:"event"`
	Replicas []struct {
		ID, Name string
		HTTP     string `json:"http"`
		PID      int    `json:"pid"`
		State    string `json:"state"`
		Round    uint64 `json:"round"`
	} `json:"replicas"`
}

// lastEvent is the newest complete line of a kind.
func lastEvent(ts *testscript.TestScript, file, kind string) (found runEvent, ok bool) {
	text, err := os.ReadFile(ts.MkAbs(file))
	ts.Check(err)
	for line := range bytes.Lines(text) {
		var e runEvent
		if bytes.HasSuffix(line, []byte("\n")) && json.Unmarshal(line, &e) == nil && e.Event == kind {
			found, ok = e, true
		}
	}
	return found, ok
}

// scriptKillReplica is "killreplica FILE NAME [DIR]". It kills a replica by the process ID in the progress that a run
// prints to FILE, and waits until a new process has rejoined and applied a later round. If DIR is given, the replica
// loses that directory as it dies.
func scriptKillReplica(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 && len(args) != 3 {
		ts.Fatalf("usage: killreplica FILE NAME [DIR]")
	}
	// While a replica starts, the progress has the new process ID with the old process's last round.
	working := func() (pid int, round uint64) {
		e, _ := lastEvent(ts, args[0], "progress")
		for _, r := range e.Replicas {
			if r.Name == args[1] && (r.State == "leader" || r.State == "follower") {
				return r.PID, r.Round
			}
		}
		return 0, 0
	}
	var killed int
	var before uint64
	until(ts, args[1]+" works", func() bool { killed, before = working(); return killed != 0 })
	if len(args) == 3 {
		// A running replica would fail on the missing directory, or create parts of it again.
		ts.Check(syscall.Kill(killed, syscall.SIGSTOP))
		until(ts, args[1]+" is stopped", func() bool { return isStopped(killed) })
		ts.Check(os.Rename(ts.MkAbs(args[2]), ts.MkAbs("lost-"+args[1])))
	}
	ts.Check(syscall.Kill(killed, syscall.SIGKILL))
	until(ts, args[1]+" works again", func() bool {
		pid, round := working()
		return pid != 0 && pid != killed && round > before
	})
}

// isStopped reports whether a signal has stopped all threads of a process.
func isStopped(pid int) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	return !slices.ContainsFunc(threads, func(file string) bool {
		status, err := os.ReadFile(file)
		return err == nil && !bytes.Contains(status, []byte("State:\tT"))
	})
}

// scriptNothingLeft is "nothingleft": no process of the script and no temporary folder may be there.
func scriptNothingLeft(ts *testscript.TestScript, neg bool, args []string) {
	work := ts.Getenv("WORK")
	until(ts, "no process has a folder of the script in its command line", func() bool { return len(processesWith(work)) == 0 })
	folders, err := filepath.Glob(filepath.Join(ts.Getenv("TMPDIR"), "lockstep-*"))
	ts.Check(err)
	if len(folders) > 0 {
		ts.Fatalf("left behind: %v", folders)
	}
}

// processesWith lists the processes that have a text in their command line.
func processesWith(text string) []string {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	var found []string
	for _, file := range files {
		if line, err := os.ReadFile(file); err == nil && strings.Contains(string(line), text) {
			found = append(found, file)
		}
	}
	return found
}

// scriptCapture is "capture FILE": waits for the first line of a run and sets N1, N2, … to the replicas' client ports.
func scriptCapture(ts *testscript.TestScript, neg bool, args []string) {
	until(ts, args[0]+" has a first line", func() bool {
		if _, err := os.Stat(ts.MkAbs(args[0])); err != nil {
			return false
		}
		_, ok := lastEvent(ts, args[0], "start")
		return ok
	})
	e, _ := lastEvent(ts, args[0], "start")
	for i, r := range e.Replicas {
		ts.Setenv(fmt.Sprintf("N%d", i+1), r.HTTP)
	}
}

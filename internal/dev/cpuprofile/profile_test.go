package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

// fakeProcess is a process in a fake /proc. Its times are in seconds.
type fakeProcess struct {
	pid, parent, started int
	own, waited          int
	program, variable    string
}

func fakeProc(processes ...fakeProcess) fstest.MapFS {
	proc := fstest.MapFS{}
	for _, p := range processes {
		stat := fmt.Sprintf("%d (a) b) S %d 0 0 0 0 0 9 9 9 9 %d %d %d %d 20 0 1 0 %d 0", p.pid, p.parent,
			70*p.own, 30*p.own, 60*p.waited, 40*p.waited, p.started)
		for name, text := range map[string]string{"stat": stat, "cmdline": p.program + "\x00-v", "environ": p.variable} {
			proc[fmt.Sprint(p.pid, "/", name)] = &fstest.MapFile{Data: []byte(text)}
		}
	}
	return proc
}

func TestEachSecondIsCountedOnce(t *testing.T) {
	dir, err := filepath.Abs("../../../fsm")
	if err != nil {
		t.Fatal(err)
	}

	// A foreign process ends, and leaves its ID to ours.
	p := newProfile(fakeProc(fakeProcess{pid: 10, parent: 1}, fakeProcess{pid: 13, parent: 1}), 10)
	p.sample(fakeProc(fakeProcess{pid: 10, parent: 1}))

	// A test runs a script, which starts a cluster, and a test binary of its own. Process 5 is not ours.
	p.sample(fakeProc(
		fakeProcess{pid: 5, parent: 1, own: 900},
		fakeProcess{pid: 10, parent: 1},
		fakeProcess{pid: 11, parent: 10, own: 1, program: "/tmp/fsm.test", variable: "PWD=" + dir},
		fakeProcess{pid: 12, parent: 11, own: 2, program: "cluster", variable: "LOCKSTEP_SCRIPT=TestScripts/up"},
		fakeProcess{pid: 13, parent: 12, own: 4, program: "cluster"},
		fakeProcess{pid: 14, parent: 11, own: 8, program: "machine.test", variable: "PWD=/tmp"},
	))
	// The cluster is detached, and a linker has the ID of the script's command.
	p.sample(fakeProc(
		fakeProcess{pid: 10, parent: 1},
		fakeProcess{pid: 11, parent: 10, own: 1, waited: 10},
		fakeProcess{pid: 12, parent: 10, started: 7, own: 3, program: "link"},
		fakeProcess{pid: 13, parent: 10, own: 20},
	))
	p.sample(fakeProc(fakeProcess{pid: 10, parent: 1, waited: 34}))

	const want = "    22.0 s  TestScripts/up\n     9.0 s  ./fsm\n     3.0 s  " + noTest + "\n"
	if total, lines := p.report(); total != 34*time.Second || strings.Join(lines, "") != want {
		t.Errorf("got %v:\n%swant 34s:\n%s", total, strings.Join(lines, ""), want)
	}
}

// The last sample of a shell does not yet include the time of its command.
func TestAShellEndsWithItsCommand(t *testing.T) {
	p := newProfile(fakeProc(), 10)
	p.sample(fakeProc(
		fakeProcess{pid: 10, parent: 1},
		fakeProcess{pid: 11, parent: 10, program: "sh", variable: "LOCKSTEP_SCRIPT=TestTutorial"},
		fakeProcess{pid: 12, parent: 11, own: 5, program: "cluster"},
	))
	p.sample(fakeProc(fakeProcess{pid: 10, parent: 1, waited: 6}))

	const want = "     5.0 s  TestTutorial\n     1.0 s  " + noTest + "\n"
	if _, lines := p.report(); strings.Join(lines, "") != want {
		t.Errorf("got:\n%swant:\n%s", strings.Join(lines, ""), want)
	}
}

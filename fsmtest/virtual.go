package fsmtest

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// clock is the way that needs virtual time: a while passes between two commands, or none.
var clock = way{
	name:     "clock",
	alike:    []treatment{{}},
	headline: "the machine depends on the time that passes between commands",
	sides:    [2]string{"at once", "with pauses"},
	reason:   "Each replica applies a command at another time, and some do years later. A time or a time-out belongs into a command of the leader.",
	pastime:  true,
}

// childVariable holds the errand of a child process.
const childVariable = "FSMTEST_CHILD"

// errand is what a child process is to do, in virtual time.
type errand struct {
	Run         int    // it is for the so-manieth Run of the test
	Part        string // clock or cluster
	First, Last uint64 // seeds
	Most        time.Duration
	File        string // for what it finds
}

// The parts of a test that need virtual time.
const (
	clockPart   = "clock"
	clusterPart = "cluster"
)

// pauses between commands. The longer ones make sure that midnight passes. A machine whose goroutines wake up all the time makes them
// slow: the shorter ones come first, and the process ends where its time is up.
var pauses = []time.Duration{61 * time.Second, 90 * time.Minute}

// verdict is what the child process tells.
type verdict struct {
	Text       string // the report; "" if nothing was found
	Note       bool
	Seed       uint64
	Clusters   int    // that came to rest and were judged
	Unfinished string // why the errand was not done to its end
}

// runs counts the calls of Run in a test: the child must come to the same one.
var runs struct {
	sync.Mutex
	of map[string]int
}

func countRun(t testing.TB) int {
	runs.Lock()
	defer runs.Unlock()
	if runs.of == nil {
		runs.of = map[string]int{}
	}
	t.Cleanup(func() { // go test -count=2 runs a test of this name again
		runs.Lock()
		defer runs.Unlock()
		delete(runs.of, t.Name())
	})
	runs.of[t.Name()]++
	return runs.of[t.Name()]
}

// inVirtualTime runs the same test in a process of its own, where time is virtual (testing/synctest). A machine may use what such a
// bubble forbids, and the runtime ends the process at that: this is no failure of the machine.
func (g *game) inVirtualTime(e errand, most time.Duration) verdict {
	if !virtualTime || !strings.HasPrefix(g.t.Name(), "Test") {
		return verdict{}
	}
	v, err := g.send(e, most)
	if err != nil {
		v.Unfinished = err.Error()
	}
	return v
}

// relay reports a child's finding. If the child ended early without one, a note says so: silence would mean that the machine has passed.
func (g *game) relay(v verdict, part string) {
	g.t.Helper()
	switch {
	case v.Text != "":
		g.again = g.command(v.Seed)
		g.say(v.Text, v.Note)
	case v.Unfinished != "":
		g.say(fmt.Sprintf("the test %s did not run to its end: %s", part, v.Unfinished), true)
	}
}

// send waits for a child process. The verdict holds what the child has told, also beside an error.
func (g *game) send(e errand, most time.Duration) (v verdict, err error) {
	program, err := os.Executable()
	if err != nil {
		return v, err
	}
	dir, err := os.MkdirTemp("", "fsmtest")
	if err != nil {
		return v, err
	}
	defer os.RemoveAll(dir)
	e.File = filepath.Join(dir, "verdict")
	task, err := json.Marshal(e)
	if err != nil {
		return v, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), most)
	defer cancel()
	child := exec.CommandContext(ctx, program, g.childArguments(e.First)...)
	child.Env = append(os.Environ(), childVariable+"="+string(task),
		"TMPDIR="+dir, "TMP="+dir, // the child exits without the test's clean-ups
		"GODEBUG="+strings.TrimPrefix(os.Getenv("GODEBUG")+",asynctimerchan=0,randseednop=0", ",")) // what a go line before 1.23 asks for has no virtual time
	if e.Part == clusterPart {
		child.Env = append(child.Env, "GOMAXPROCS=1") // fewer orders in which things may happen
	}
	var last lastWords
	child.Stdout, child.Stderr, child.WaitDelay = &last, &last, time.Second
	ended := child.Run()
	text, err := os.ReadFile(e.File)
	if err == nil {
		err = json.Unmarshal(text, &v)
	}
	switch {
	case ctx.Err() != nil:
		return v, fmt.Errorf("its process was ended after %v", most)
	case ended != nil && !errors.Is(ended, exec.ErrWaitDelay):
		return v, fmt.Errorf("its process ended with %w%s", ended, last.reason())
	case err != nil:
		return v, errors.New("a second process of this test did not come to the same call of Run")
	}
	return v, nil
}

// pattern selects a test, and no other, in go test -run.
func pattern(test string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^") + "$"
}

func (g *game) childArguments(seed uint64) []string {
	args := []string{"-test.run=" + pattern(g.t.Name()), "-test.count=1", "-fsmtest.seed=" + strconv.FormatUint(seed, 10)}
	flag.Visit(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, "fsmtest.") {
			args = append(args, "-"+f.Name+"="+f.Value.String())
		}
	})
	return args
}

// teller is given what a seed shows. It may be told more than once: the last time counts.
type teller func(f *finding, seed uint64)

// withPauses looks for what the time between two commands changes. The first list gets every pause. The others get the shortest one:
// they are longer, and hold the commands that are drawn seldom.
func (g *game) withPauses(e errand, tell teller) {
	for seed, tried := e.First, pauses; seed <= e.Last; seed, tried = seed+1, pauses[:1] {
		for _, pause := range tried {
			w := clock
			w.other.sleep = pause
			if f := g.find(&w, g.draw(seed)); f != nil {
				tell(f, seed)
				return
			}
		}
	}
}

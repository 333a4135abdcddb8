package fsmtest_test

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// auditMachine keeps a rare command outside its snapshot. That has several findings, and to shorten them all takes over 10 s.
type auditMachine struct {
	toy
	audits int
	last   *raft.Log
	takes  time.Duration // its first audit
}

func (m *auditMachine) Apply(l *raft.Log) any {
	if string(l.Data) != "audit" {
		return m.toy.Apply(l)
	}
	m.last = l
	if m.audits++; m.audits == 1 {
		time.Sleep(m.takes)
	}
	return nil
}

// FuzzFailing is a user's target. Its first inputs pass: they have no audit.
func FuzzFailing(f *testing.F) {
	takes, err := time.ParseDuration(os.Getenv("FSMTEST_FUZZED"))
	if err != nil {
		f.Skip("another test runs it")
	}
	fsmtest.Fuzz(f, fsmtest.Options{
		New: func(testing.TB) raft.FSM {
			m := &auditMachine{takes: takes}
			m.init()
			return m
		},
		Command: func(r *rand.Rand) []byte {
			if r.IntN(1000) == 778 {
				return []byte("audit")
			}
			return toyCommand(r)
		},
	})
}

func TestFuzzerFindsADefectOfASlowMachine(t *testing.T) {
	longtest.Require(t, "takes seconds")
	t.Parallel()
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	fails := func(takes string, args ...string) {
		command := exec.Command(program, args...)
		command.Dir, command.Env = dir, append(os.Environ(), "FSMTEST_FUZZED="+takes)
		if out, _ := command.CombinedOutput(); !regexp.MustCompile(`(?m)^ +(audits|last)\b.*:`).Match(out) || strings.Contains(string(out), "seed#") {
			t.Fatalf("%s has no report:\n%s", args, out)
		}
	}
	fails("100ms", "-test.run=^$", "-test.fuzz=FuzzFailing", "-test.fuzztime=5000x", "-test.parallel=1", "-test.fuzzcachedir=cache")
	fails("0s", "-test.run=FuzzFailing") // the input that was stored
}

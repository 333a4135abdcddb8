package fsmtest_test

import (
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

// TestFailing is a user's test that fails in virtual time only. Its name is no regular expression, and its first machine is correct.
func TestFailing(t *testing.T) {
	if os.Getenv("FSMTEST_FAILING") == "" {
		t.Skip("other tests run it")
	}
	t.Run("it's (1+1)", func(t *testing.T) {
		t.TempDir()
		fsmtest.Run(t, fsmtest.Options{New: plain[correctMachine], Command: toyCommand, Seeds: 1})
		fsmtest.Run(t, fsmtest.Options{New: plain[timeoutMachine], Command: toyCommand, Seeds: 1})
	})
}

// failing runs TestFailing and returns its output. It must leave no temporary files.
func failing(t *testing.T, args ...string) string {
	dir := t.TempDir()
	command := exec.Command(os.Args[0], append(args, "-test.short")...)
	command.Env = append(os.Environ(), "FSMTEST_FAILING=1", "TMPDIR="+dir, "TMP="+dir)
	out, _ := command.CombinedOutput()
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	return string(out)
}

func TestEveryRepetitionHasVirtualTime(t *testing.T) {
	if out := failing(t, "-test.run=^TestFailing$", "-test.count=3"); strings.Count(out, "time that passes between commands") != 3 {
		t.Errorf("want three reports:\n%s", out)
	}
}

func TestPrintedCommandRepeatsTheFailure(t *testing.T) {
	longtest.Require(t, "starts the test binary again")
	out := failing(t, "-test.run=^TestFailing$")
	words := regexp.MustCompile(`to repeat it: go test -run '([^']*)' (\S+)`).FindStringSubmatch(out)
	if words == nil {
		t.Fatalf("no command that a shell reads:\n%s", out)
	}
	if again := failing(t, "-test.run="+words[1], words[2]); !strings.Contains(again, words[0]) {
		t.Errorf("%s says:\n%s", words[0], again)
	}
}

func TestPartThatCannotRunIsNoted(t *testing.T) {
	longtest.Require(t, "needs clusters")
	heard := &recorder{TB: t}
	fsmtest.Run(heard, fsmtest.Options{Command: toyCommand, Seeds: 2, New: func(testing.TB) raft.FSM {
		if time.Now().Year() == 2000 { // where virtual time begins
			panic("the licence is not valid yet")
		}
		return newToy()
	}})
	notes := strings.Join(heard.notes, "\n")
	if heard.Failed() || strings.Count(notes, "did not run to its end") != 2 || strings.Count(notes, "the licence") != 2 {
		t.Errorf("want a note with the reason for each part\nfailures: %s\nnotes: %s", heard.failures, notes)
	}
}

// Pauses are virtual, and must not use up the time for shrinking.
func TestFindingWithPausesIsShort(t *testing.T) {
	heard := &recorder{TB: t}
	fsmtest.Run(heard, fsmtest.Options{New: plain[timeoutMachine], Command: toyCommand, Seeds: 1})
	reported := strings.Join(heard.failures, "\n")
	if !regexp.MustCompile(`\([1-3] of 20 were enough`).MatchString(reported) {
		t.Errorf("want three commands at most:\n%s", reported)
	}
}

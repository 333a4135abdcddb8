package fsmtest_test

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

var ownWords []string

func init() {
	flag.Func("word", "a user's flag whose value cannot be read back", func(word string) error {
		ownWords = append(ownWords, word)
		return nil
	})
}

func isChild() bool { return os.Getenv("FSMTEST_CHILD") != "" }

// TestLayout has users' tests that a second process may misread. Only that process finds the defect of timeoutMachine.
func TestLayout(t *testing.T) {
	if os.Getenv("FSMTEST_FAILING") == "" {
		t.Skip("other tests run it")
	}
	run := func(t *testing.T, machine func(testing.TB) raft.FSM, fails bool) {
		heard := &recorder{TB: t}
		fsmtest.Run(heard, fsmtest.Options{New: machine, Command: toyCommand, Seeds: 1})
		if heard.Failed() != fails || len(heard.notes) > 0 {
			t.Errorf("want a failure: %v; notes: %s", fails, heard.notes)
		}
		t.Log(heard.failures)
	}
	good := func(t *testing.T) { run(t, plain[correctMachine], false) }
	bad := func(t *testing.T) { run(t, plain[timeoutMachine], true) }
	t.Run("before a subtest", func(t *testing.T) {
		good(t)
		t.Run("inner", bad)
	})
	t.Run("after a subtest", func(t *testing.T) {
		t.Run("inner", bad)
		good(t)
	})
	t.Run("order of a map", func(t *testing.T) {
		cases := []func(*testing.T){good, bad}
		if isChild() {
			slices.Reverse(cases)
		}
		for _, c := range cases {
			c(t)
		}
	})
	t.Run("folder", func(t *testing.T) {
		t.Chdir("public")
		bad(t)
	})
	t.Run("variable", func(t *testing.T) {
		if os.Getenv("FSMTEST_SET") != "" {
			t.Fatal("the set-up meets its own traces")
		}
		t.Setenv("FSMTEST_SET", "1")
		bad(t)
	})
	t.Run("flags", func(t *testing.T) {
		if !testing.Short() || !slices.Equal(ownWords, []string{"it's", "b"}) {
			t.Fatalf("short: %v, words: %q", testing.Short(), ownWords)
		}
		bad(t)
	})
}

func TestSecondProcessFindsTheSameMachine(t *testing.T) {
	longtest.Require(t, "starts the test binary again")
	out := failing(t, "-test.run", "^TestLayout$", "-test.v", "-word", "it's", "--word=b")
	if !strings.Contains(out, "--- PASS: TestLayout ") || !strings.Contains(out, `-fsmtest.seed=1 -args -word 'it'\''s' --word=b`) {
		t.Errorf("want a pass, and the test's own flags in the printed command:\n%s", out)
	}
}

func TestCallsThatLookAlikeAreNoted(t *testing.T) {
	heard := &recorder{TB: t}
	for range 3 {
		fsmtest.Run(heard, fsmtest.Options{New: plain[counterMachine], Command: toyCommand, Seeds: 1})
	}
	if len(heard.notes) != 1 || !strings.Contains(heard.notes[0], "t.Run") {
		t.Errorf("want one note that advises subtests: %q", heard.notes)
	}
}

func TestSetUpThatCannotRunTwiceIsTriedOnce(t *testing.T) {
	if isChild() {
		t.Fatal("the port is taken")
	}
	heard := &recorder{TB: t}
	fsmtest.Run(heard, fsmtest.Options{New: plain[correctMachine], Command: toyCommand, Seeds: 1})
	if len(heard.notes) != 1 || !strings.Contains(heard.notes[0], "the port is taken") || !strings.Contains(heard.notes[0], "FSMTEST_CHILD") {
		t.Errorf("want one note with the reason and the remedy: %q", heard.notes)
	}
}

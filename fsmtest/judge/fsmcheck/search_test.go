package fsmcheck_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/judgetest"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

var (
	logOf        = judgetest.Log
	check        = judgetest.Check
	textOf       = judgetest.Text
	directivesOf = judgetest.Directives
	serverLine   = judgetest.ServerLine
)

var recorded = []fsmlog.Log{logOf("add a", "add b", "delete a", "own b"), logOf("add a", "add a", "freeze")}

// recordedSteps ends a search after those logs, which meet every check.
const recordedSteps = 7

// mixedTraits are those whose search goes on with mixes: a pass, a violation, a warning, and what needs other logs.
var mixedTraits = []string{"correct", "loses-field", "live-with-index", "panics", "exits", "invariant"}

// toyRun returns the arguments for judging the toy with a trait.
func toyRun(t *testing.T, trait string) (*fsmprogram.Program, fsmcheck.Options) {
	t.Helper()
	binary, err := os.Executable()
	check(t, nil, err)
	p, o := judgetest.Run(t, binary, trait)
	p.Kinds = toyKinds
	return p, o
}

// Each defect is one violation even if the search keeps going, and its log repeats it. Its correct neighbours hold.
func TestVerdicts(t *testing.T) {
	for _, c := range []struct{ trait, word, text string }{
		{"correct", "held", ""},
		{"loses-field", "1 of snapshots", `[{1 Apply("own b") → 0} {0 Snapshot()} {0 Restore(…) into a new instance}]`},
		{"loses-flag", "1 of snapshots", "Restore: lost toyData.Frozen"},
		{"counts", "1 of snapshots", "Restore: lost,kept toy.reads"},
		{"keeps-keys", "1 of snapshots", `absent in a new instance`},
		{"hides-error", "1 of snapshots", "raft takes the snapshot for complete"},
		{"restore-exits", "1 of snapshots", "Restore failed: it ended the process"},
		{"restore-denied", "undecided", "after the sandbox did not let it"},
		{"remembers-failure", "held", "a snapshot that fails or is given up changes the machine, in note"},
		{"dirty-buffer", "1 of snapshots", "Restore failed: invalid character"},
		{"never-saves", "1 of snapshots", "Snapshot failed: cannot encode"},
		{"refuses-empty", "held", ""},
		{"refuses-and-fails", "1 of snapshots", "Snapshot failed: cannot encode"},
		{"live", "1 of snapshots", "holds entries that were applied after Snapshot"},
		{"live-with-index", "held", "Applying those entries again did no harm"},

		{"address", "1 of nondeterminism", "two machines that applied the same entries differ"},
		{"late-write", "1 of nondeterminism", "the machine changes after Apply has returned"},
		{"changes-entry", "1 of nondeterminism", "the machine changed Log.Data"},
		{"batch-size", "1 of nondeterminism", "how ApplyBatch gets its entries"},
		{"apply-unused", "held", "RecoverCluster"},
		{"apply-exits", "held", "RecoverCluster"},
		{"own-port", "held", "new machines differ there: note"},
		{"invariant", "1 of invariant", "InvariantShort failed: a is too long"},

		{"variable", "held", "they share package variables"},
		{"variable-kept", "1 of snapshots", "keeps some of its state, in shared"},
		{"counts-in-variable", "undecided", "the package variable applied differs after Restore"},
		{"hidden-variable", "1 of snapshots", "a process of its own"},
		{"starts-once", "held", "a second one does not start"},

		{"panics", "held", "Apply failed: panic: no such key"},
		{"exits", "held", "could not be judged: Apply ended the process"},
		{"exits-after-restore", "1 of snapshots", "Apply failed: it ended the process"},
		{"always-exits", "undecided", "could not be judged: Apply ended the process"},
		{"denied-panics", "undecided", "after the sandbox did not let it"},
		{"denied-fails", "undecided", "an entry failed, after the sandbox did not let it"},
		{"does-nothing", "undecided", "the entries changed neither memory"},
		{"rejects-most", "undecided", "only 1 of 4 kinds of command succeeded"},
	} {
		t.Run(c.trait, func(t *testing.T) {
			if c.trait != "correct" && c.trait != "loses-field" {
				longtest.Require(t, "starts many processes")
			}
			p, o := toyRun(t, c.trait)
			o.KeepGoing = true
			if !slices.Contains(mixedTraits, c.trait) {
				o.Steps = recordedSteps
			}
			result, err := fsmcheck.Search(t.Context(), p, recorded, o)
			word, text := textOf(check(t, result, err))
			if word != c.word || !strings.Contains(text, c.text) {
				t.Fatalf("got %s, want %s with %q:\n%s", word, c.word, c.text, text)
			}

			for _, v := range result.Violations {
				replayed, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{v.Log}, o)
				isSame := func(other *fsmcheck.Violation) bool { return other.Key == v.Key }
				if _, text := textOf(check(t, replayed, err)); !slices.ContainsFunc(replayed.Violations, isSame) {
					t.Errorf("the replay lacks %q:\n%s", v.Key, text)
				}
			}
		})
	}
}

func TestAnUntriedSkipOptionIsNamed(t *testing.T) {
	for doubt, isNamed := range map[fsmprogram.Doubt]bool{"": true, fsmprogram.OtherMachine: false} {
		p, o := toyRun(t, "correct")
		p.SkipsRestoreOnStart = fsmprogram.ServerLine{At: "server.go:12", Doubt: doubt}
		result, err := fsmcheck.Replay(t.Context(), p, recorded[:1], o)
		word, text := textOf(check(t, result, err))
		if word != "held" || strings.Contains(text, "was not tried: with server.go:12") != isNamed {
			t.Errorf("with the doubt %q, got %s:\n%s", doubt, word, text)
		}
	}
}

func TestAFailedConstructorIsAnError(t *testing.T) {
	p, o := toyRun(t, "never-starts")
	_, err := fsmcheck.Search(t.Context(), p, recorded, o)
	if errors.Is(err, sandbox.ErrUnavailable) {
		facility.Skip(t, err, facility.Sandbox)
	}
	if err == nil || !strings.Contains(err.Error(), "the certificate is missing") {
		t.Errorf("got %v, want the test's message", err)
	}
}

func TestAPanicFailsOnRequest(t *testing.T) {
	p, o := toyRun(t, "panics")
	o.FailOnPanics = true
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{logOf("add a", "delete b")}, o)
	if word, text := textOf(check(t, result, err)); word != "1 of traps" ||
		len(result.Violations[0].Log.Entries) != 1 || !result.Violations[0].NeedsFailOn {
		t.Errorf("got %s, want one entry that traps:\n%s", word, text)
	}
}

func TestAStepSaysWhichInstanceFails(t *testing.T) {
	longtest.Require(t, "starts many processes")
	p, o := toyRun(t, "exits-after-restore")
	result, err := fsmcheck.Search(t.Context(), p, recorded, o)
	const want = `Apply("freeze") → 0 in the original, but a failure after Restore`
	if _, text := textOf(check(t, result, err)); !strings.Contains(text, want) {
		t.Errorf("want %s:\n%s", want, text)
	}
}

func TestExtensionsReachTheMachine(t *testing.T) {
	p, o := toyRun(t, "invariant")
	log := logOf("add a")
	log.Entries[0].Extensions = []byte("yz")
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{log}, o)
	if word, text := textOf(check(t, result, err)); word != "1 of invariant" {
		t.Errorf("got %s, want the invariant to see them:\n%s", word, text)
	}
}

func TestAnInterruptIsUndecided(t *testing.T) {
	p, o := toyRun(t, "correct")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o.Steps, o.Jobs = 0, 2
	o.Progress = func(fsmcheck.Stats) { cancel() }
	result, err := fsmcheck.Search(ctx, p, recorded, o)
	if word, text := textOf(check(t, result, err)); word != "undecided" || !strings.Contains(text, "interrupted") {
		t.Errorf("got %s:\n%s", word, text)
	}
}

func TestTheFirstEntriesShareABatch(t *testing.T) {
	p, o := toyRun(t, "batch-size")
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{logOf("add a", "add b")}, o)
	if word, text := textOf(check(t, result, err)); word != "1 of nondeterminism" {
		t.Errorf("got %s, want a violation:\n%s", word, text)
	}
}

// The toy's sleeps alone make the search slow, however quick the host is.
func TestASlowSearchHasANote(t *testing.T) {
	longtest.Require(t, "searches for seconds")
	p, o := toyRun(t, "starts-slowly")
	o.Steps, o.Duration = 0, 5*time.Second
	result, err := fsmcheck.Search(t.Context(), p, recorded, o)
	if _, text := textOf(check(t, result, err)); !strings.Contains(text, "its slowest call was ") {
		t.Errorf("no call is named:\n%s", text)
	}
}

package fsmcheck_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

var shelfLogs = []fsmlog.Log{logOf("put a", "use a", "use a", "remove a", "put b"), logOf("use c", "put c")}

// shelfRun is like toyRun, for a shelf that a module's search has judged.
func shelfRun(t *testing.T, trait string) (*fsmprogram.Program, fsmcheck.Options) {
	t.Helper()
	p, o := toyRun(t, "shelf-"+trait)
	p.Kinds = nil
	p.Renamings = func(data []byte) []func(int) []byte {
		return []func(int) []byte{func(n int) []byte { return fmt.Append(bytes.Clone(data), n) }}
	}
	o.Steps, o.AfterModule = 60, true
	return p, o
}

// Each broken machine stands beside correct ones that look like it.
func TestRaftsContract(t *testing.T) {
	for _, c := range []struct{ trait, word, text string }{
		{"monotonic", "1 of nondeterminism", "the leader and a follower differ by AppendedAt"},
		{"rounded-interval", "held", ""},
		{"zone", "held", "Apply depends on the zone of AppendedAt"},
		{"new-term", "1 of nondeterminism", "{0 a new leader, from index"},

		{"changes-earlier", "1 of nondeterminism", "Log.Data of an earlier entry"},
		{"replaces-data", "1 of nondeterminism", "the machine changed Log.Data"},

		{"unlocks-in-persist", "1 of snapshots", "blocked in sync.RWMutex.Lock, after a snapshot that failed"},
		{"turn-in-persist", "1 of snapshots", "blocked in chan send"},
		{"unlocks-in-release", "held", ""},
		{"locks-in-persist", "1 of snapshots", "Release failed: it ended the process"},
		{"pool-in-persist", "1 of snapshots", "Snapshot failed: it blocked in chan send"},
		{"announces-snapshots", "held", "many dropped snapshots in a row could not be tried"},
		{"pool-in-release", "held", ""},
		{"drops-close", "held", "Close failed: Persist returned nil"},
		{"thaws-in-release", "1 of snapshots", "Restore between Snapshot and Release"},
		{"keeps-the-lock", "1 of traps", "Apply failed: it blocked in sync.Mutex.Lock"},
		{"events", "held", "a large state had only 41 entries (Apply blocked in chan send)"},

		{"batch-of-two", "1 of nondeterminism", "how ApplyBatch gets its entries"},
		{"batch-of-64", "1 of nondeterminism", "65 entries were answered with 64 results"},
		{"batch-decodes-members", "1 of traps", "each change of members"},
		{"batch-statistics", "held", "how ApplyBatch gets its entries, in shelf.batches"},

		{"counts-restores", "held", "//lockstep:local shelf.restores"},
		{"small-only", "1 of snapshots", "{13 Apply("},
		{"small-or-exit", "1 of snapshots", "Restore failed: it ended the process"},
		{"small-by-rule", "1 of invariant", "InvariantFits failed"},

		{"overtaken", "1 of traps", "It succeeds after step 1"},
		{"never-removes", "held", "nil pointer dereference"},
		{"panics-on-purpose", "held", "no such item"},

		{"live-getter", "held", "Uses in the result: 0 when Item returned, 1 after this step"},
		{"live-reply", "held", "the result of Apply shares memory with the state"},
	} {
		t.Run(c.trait, func(t *testing.T) {
			if c.trait != "monotonic" {
				longtest.Require(t, "starts many processes")
			}
			t.Parallel() // a hang takes the whole limit of a call
			p, o := shelfRun(t, c.trait)
			result, err := fsmcheck.Search(t.Context(), p, shelfLogs, o)
			word, text := textOf(check(t, result, err))
			if word != c.word || !strings.Contains(text, c.text) || c.text == "" && len(result.Warnings) > 0 {
				t.Fatalf("got %s, want %s with %q:\n%.3000s", word, c.word, c.text, text)
			}

			for _, v := range result.Violations {
				replayed, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{v.Log}, o)
				isSame := func(other *fsmcheck.Violation) bool { return other.Key == v.Key }
				if _, text := textOf(check(t, replayed, err)); !slices.ContainsFunc(replayed.Violations, isSame) {
					t.Errorf("the replay lacks %q:\n%.3000s", v.Key, text)
				}
			}
		})
	}
}

func TestAPrintedDirectiveAcceptsOnlyItsFinding(t *testing.T) {
	longtest.Require(t, "starts many processes")
	p, o := toyRun(t, "loses-field")
	result, err := fsmcheck.Search(t.Context(), p, recorded, o)
	own := check(t, result, err).Violations[0].Findings
	want := accept.Finding{Check: accept.Restore, Shapes: accept.Lost, Subject: "toyData.Owners"}
	if !slices.Contains(own, want) {
		t.Fatalf("got the names %v, want %v", own, want)
	}

	for trait, want := range map[string]string{"loses-field": "held", "loses-flag": "1 of snapshots"} {
		p, o := toyRun(t, trait)
		o.Accepted = accept.NewSet([]accept.Directive{{Finding: own[0]}})
		result, err := fsmcheck.Search(t.Context(), p, recorded, o)
		word, text := textOf(check(t, result, err))
		if used, _ := o.Accepted.Split(); word != want || (len(used) == 1) != (want == "held") {
			t.Errorf("%s: got %s with %d used directives, want %s:\n%s", trait, word, len(used), want, text)
		}
	}
}

// Snapshot may rely on a rule that only the server keeps.
func TestAPanicOfSnapshotAfterAGeneratedEntryWarns(t *testing.T) {
	longtest.Require(t, "starts many processes")
	for isGenerated, want := range map[bool]string{true: "held", false: "1 of snapshots"} {
		p, o := shelfRun(t, "needs-a-name")
		o.AfterModule = false
		log := logOf("put a", "put odd")
		log.Entries[1].IsGenerated = isGenerated

		result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{shelfLogs[1], log}, o)
		word, text := textOf(check(t, result, err))
		found := slices.Concat(result.Violations, result.Warnings)
		if word != want || len(found) != 1 || (len(found[0].Generated) == 1) != isGenerated {
			t.Errorf("generated %v: got %s, want %s:\n%s", isGenerated, word, want, text)
		}
	}
}

func TestAnAcceptedFindingHidesNoOther(t *testing.T) {
	longtest.Require(t, "starts many processes")
	for trait, accepted := range map[string]accept.Finding{
		"batch-reversed-with-stamp": accept.In(accept.Repetition, "shelf.Data.Interval"),
		"changes-and-loses":         accept.In(accept.ChangedEntry, "Data"),
		"overtaken":                 accept.In(accept.Panic, "Apply"),
	} {
		p, o := shelfRun(t, trait)
		o.Accepted = accept.NewSet([]accept.Directive{{Finding: accepted}})
		result, err := fsmcheck.Search(t.Context(), p, shelfLogs, o)
		if _, text := textOf(check(t, result, err)); len(result.Violations) != 1 ||
			slices.Contains(result.Violations[0].Findings, accepted) {
			t.Errorf("%s: want one other violation:\n%s", trait, text)
		}
	}
}

func TestTheCommandsOfOneTestCanOvertakeEachOther(t *testing.T) {
	p, o := shelfRun(t, "overtaken")
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{logOf("put a", "use a", "remove a")}, o)
	if word, text := textOf(check(t, result, err)); word != "1 of traps" || result.Violations[0].NeedsFailOn {
		t.Errorf("got %s, want a violation without a flag:\n%s", word, text)
	}
}

func TestAFailedRestoreWarnsOnceForAllFields(t *testing.T) {
	p, o := shelfRun(t, "wipes-first")
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{logOf("use a"), logOf("put a")}, o)
	if word, text := textOf(check(t, result, err)); word != "held" || len(result.Warnings) != 1 {
		t.Errorf("got %s, want a pass with one warning:\n%s", word, text)
	}
}

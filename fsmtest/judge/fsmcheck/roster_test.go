package fsmcheck_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// These are the verdicts of a rosterCase. A pass has no warning.
const passes, warns, undecided, violates = "held", "warning", "undecided", "1 of snapshots"

// rosterCase is the replay of one log on a roster.
type rosterCase struct {
	// traits are those of the roster, and the facts about its source that arguments knows.
	traits string
	// log is nil for rosterLog(3).
	log *fsmlog.Log
	// accepted is the subject of a directive "accept Restore:", or "".
	accepted   string
	want, text string
}

// rosterLog returns four commands from an index on, with a snapshot in the middle.
func rosterLog(first uint64) *fsmlog.Log {
	log := logOf("a", "b", "c", "d")
	for i := range log.Entries {
		log.Entries[i].Index, log.Entries[i].Term = first+uint64(i), 1
	}
	log.Places = &fsmlog.Places{Snapshot: 2, Persist: 3, Lagging: 1}
	return &log
}

func (c rosterCase) arguments(t *testing.T) (*fsmprogram.Program, fsmcheck.Options) {
	p, o := toyRun(t, "roster "+c.traits)
	p.Kinds = nil
	p.CallsBarrier = serverLine(c.traits, "CallsBarrier")
	p.CallsRestore = serverLine(c.traits, "CallsRestore")
	if strings.Contains(c.traits, "OwnSink") {
		p.OwnSink = "sink.go:1"
	}
	if strings.Contains(c.traits, "OwnReader") {
		p.OwnReader = "reader.go:1"
	}
	if c.accepted != "" {
		o.Accepted = accept.NewSet([]accept.Directive{{Finding: accept.In(accept.Restore, c.accepted)}})
	}
	return p, o
}

func (c rosterCase) run(t *testing.T) {
	p, o := c.arguments(t)
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{*cmp.Or(c.log, rosterLog(3))}, o)
	word, text := textOf(check(t, result, err))
	if word == passes && len(result.Warnings) > 0 {
		word = warns
	}
	if word != c.want || !strings.Contains(text, c.text) {
		t.Fatalf("got %s, want %s with %q:\n%s", word, c.want, c.text, text)
	}

	for _, v := range result.Violations {
		replayed, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{v.Log}, o)
		isSame := func(other *fsmcheck.Violation) bool { return other.Key == v.Key }
		if _, text := textOf(check(t, replayed, err)); !slices.ContainsFunc(replayed.Violations, isSame) {
			t.Errorf("the replay lacks %q:\n%s", v.Key, text)
		}
	}
}

func runRosters(t *testing.T, cases []rosterCase) {
	longtest.Require(t, "starts many processes")
	for _, c := range cases {
		t.Run(c.traits, c.run)
	}
}

func TestASnapshotBeforeTheFirstCommand(t *testing.T) {
	members := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a:1"}}})
	configured := rosterLog(3)
	configured.Entries[0] = fsmlog.Entry{Index: 1, Term: 1, IsConfiguration: true, Data: members}

	const advice = "Raft can take a snapshot before the first command"
	runRosters(t, []rosterCase{
		{traits: "CallsBarrier CallsRestore", want: passes},
		{traits: "rejects-empty", want: warns, text: advice},
		{traits: "rejects-empty CallsBarrier", want: violates, text: advice},
		{traits: "exits-at-empty", want: warns, text: "it ended the process"},
		{traits: "rejects-empty configured", log: configured, want: violates, text: advice},
		{traits: "rejects-empty snapshot-refuses-empty CallsBarrier", want: passes},
		{traits: "rejects-empty persist-refuses-empty CallsBarrier", want: passes},
		{traits: "rejects-empty CallsBarrier-elsewhere", want: warns, text: "Raft.Barrier at server.go:1. This only"},
		{traits: "rejects-empty CallsBarrier", accepted: "Restore", want: passes},

		{traits: "seeds-empty CallsBarrier", want: violates, text: "before the first command leads to another"},
		{traits: "seeds-empty CallsBarrier", accepted: "Data.Names", want: passes},
		{traits: "forgets-after-empty CallsBarrier", want: violates, text: "nil map"},
		{traits: "notes-empty CallsBarrier", want: warns, text: "restoredEmpty"},
	})
}

func TestABackupInALaterState(t *testing.T) {
	const headline = "Restore of a backup into an instance that is ahead"
	oneLater := logOf("a", "b")
	runRosters(t, []rosterCase{
		{traits: "merges", want: warns, text: headline},
		{traits: "merges CallsRestore", want: violates, text: headline},
		{traits: "merges CallsRestore", want: violates, text: "calls Raft.Restore at server.go:1."},
		{traits: "merges CallsRestore-elsewhere", want: warns, text: "server.go:1. This only warns"},
		{traits: "merges CallsRestore", accepted: "Data.Names", want: passes},
		{traits: "merges CallsRestore", log: &oneLater, want: violates, text: headline},
		{traits: "keeps-index needs-rising-indexes CallsRestore", want: passes},
		{traits: "keeps-position CallsRestore", want: warns, text: "Data.Position"},
		{traits: "counts-rollbacks CallsRestore", want: warns, text: "rollbacks"},
	})
}

func TestAFailedReadInRestore(t *testing.T) {
	runRosters(t, []rosterCase{
		{traits: "swallows-read-error", want: violates, text: "Restore returns nil after a failed read"},
		{traits: "panics-at-read-error", want: passes},
		{traits: "exits-at-read-error", want: passes},

		{traits: "wipes-first", want: warns, text: "a Restore that fails changes the state"},
		{traits: "wipes-first panics-at-read-error", want: passes},
		{traits: "swaps-at-the-end", want: passes}, // as a roster does without any trait
	})
}

func TestALogBeginsWithAConfiguration(t *testing.T) {
	// The first command panics at any index but its own.
	fromOne, fromThree := rosterLog(1), rosterLog(3)
	fromOne.Entries[0].Data = []byte("a@1")
	fromThree.Entries[0].Data = []byte("a@3")

	// Shrinking must keep this configuration, although the added one would show the same.
	changed := rosterLog(1)
	changed.Entries[1] = fsmlog.Entry{IsConfiguration: true,
		Data: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a:1"}}})}

	runRosters(t, []rosterCase{
		{traits: "configured needs-members", log: fromOne, want: passes},
		{traits: "configured needs-members needs-rising-indexes", log: fromThree, want: passes},
		{traits: "configured needs-rising-indexes", log: fromOne, want: passes},
		{traits: "configured zero-is-none", log: fromOne, want: passes},
		{traits: "configured needs-members rejects-many", log: fromOne, want: violates, text: "first configuration"},
		{traits: "configured loses-members", log: fromOne, want: passes, text: "was not counted"},
		{traits: "configured loses-members", log: changed, want: violates, text: "Data.Members"},
		{traits: "configured loses-members", want: violates, text: "Data.Members"},
	})
}

func TestAMachineWithItsOwnSnapshotStore(t *testing.T) {
	const reason = " seems to need your own SnapshotStore, by the type assertion at "
	emptyAtFirst := rosterLog(3)
	emptyAtFirst.Entries[0].Data = nil
	runRosters(t, []rosterCase{
		{traits: "own-sink OwnSink", want: undecided, text: "Persist" + reason + "sink.go:1"},
		{traits: "own-sink OwnSink", log: emptyAtFirst, want: undecided, text: reason},
		{traits: "own-reader OwnReader", want: undecided, text: "Restore" + reason + "reader.go:1"},

		// These assertions are optional.
		{traits: "OwnSink OwnReader", want: passes},
		{traits: "cannot-save-many OwnSink", want: violates, text: "Persist failed: too many names"},
		{traits: "rejects-all OwnSink", want: violates, text: "Restore failed: invalid snapshot"},
	})
}

func TestADenialExcusesOnlyWhatItCanHaveCaused(t *testing.T) {
	const excuse = "after the sandbox did not let it"
	runRosters(t, []rosterCase{
		{traits: "denied-at-init", want: passes},
		{traits: "denied-at-init rejects-many", want: violates, text: "That seems unrelated"},
		{traits: "denied-at-init rejects-d", want: violates, text: "That seems unrelated"},
		{traits: "denied-at-init rejects-all", want: undecided, text: excuse},
		{traits: "denied-at-init many-need-the-file", want: undecided, text: excuse},
		{traits: "denied-at-init many-need-the-client", want: undecided, text: excuse},
		{traits: "denied-in-constructor rejects-many", want: undecided, text: excuse},
	})
}

func TestALayoutMayDifferBetweenProcesses(t *testing.T) {
	longtest.Require(t, "starts many processes")
	for traits, want := range map[string]string{
		"seeded":                passes,
		"seeded loses-large":    violates,
		"seeded exits-at-large": undecided,
	} {
		p, o := rosterCase{traits: traits}.arguments(t)
		p.Renamings = func([]byte) []func(int) []byte {
			return []func(int) []byte{func(n int) []byte { return fmt.Append(nil, n) }}
		}

		result, err := fsmcheck.Search(t.Context(), p, []fsmlog.Log{*rosterLog(3)}, o)
		if word, text := textOf(check(t, result, err)); word != want {
			t.Errorf("%s: got %s, want %s:\n%s", traits, word, want, text)
		}
	}
}

package fsmcheck

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

func TestPendingWritesLeaveTheSearchUndecided(t *testing.T) {
	for name, c := range map[string]struct {
		pending           []string
		onlyApplied, want bool
	}{
		"none":          {onlyApplied: true},
		"after entries": {pending: []string{"badger.WriteBatch"}, onlyApplied: true, want: true},
		"after Restore": {pending: []string{"pebble.Batch"}, want: true},
	} {
		var b baseline
		b.noteState(session.State{OnlyApplied: c.onlyApplied, Surveys: []image.Survey{{Pending: c.pending}}})
		var o baselineSummary
		o.add(&b)
		if got := o.pendingWrites(); (got != nil) != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestSnapshotsStillJudgeProvisionalRows(t *testing.T) {
	b := baseline{changesMemory: true}
	b.noteState(session.State{Surveys: []image.Survey{{Provisional: true}}})
	if !b.hasUnreadState() {
		t.Error("the bytes of snapshots are not compared")
	}
	if got := aliasesOf(image.Difference{InLevelDB: true}); !slices.Equal(got, []string{bytesArea}) {
		t.Errorf("a directive for those bytes does not cover a row: got %q", got)
	}
}

func TestUpgradeReportsOpenTransactions(t *testing.T) {
	pending := image.Survey{Pending: []string{"pebble.Batch"}}
	namesBatch := func(text string) bool { return strings.Contains(text, "pebble.Batch") }
	for name, c := range map[string]struct {
		older, newer      image.Survey
		undecided, caveat bool
	}{
		"none":                       {},
		"pending in the new version": {newer: pending, undecided: true},
		"pending in the old version": {older: pending, caveat: true},
		"read through":               {newer: image.Survey{Uncommitted: pending.Pending}, caveat: true},
	} {
		l := (&Upgrade{Old: &fsmprogram.Program{}}).newSearch(&fsmprogram.Program{}, nil, Options{isReplay: true})
		l.observed.add(&baseline{survey: c.older})
		l.newer.observed.add(&baseline{survey: c.newer})

		r := l.result()
		if slices.ContainsFunc(r.Undecided, namesBatch) != c.undecided ||
			slices.ContainsFunc(r.Caveats, namesBatch) != c.caveat {
			t.Errorf("%s: got the reasons %q and the caveats %q", name, r.Undecided, r.Caveats)
		}
	}
}

func TestACounterExcusesNoBytesBesideProvisionalRows(t *testing.T) {
	rn := &runner{options: &Options{}, ledger: &ledger{}, survey: image.Survey{Store: true}}
	for _, rowsDiffer := range []bool{false, true} {
		c := comparison{judge: &judge{runner: rn}, check: check.Restore, base: &runResult{}, other: &runResult{},
			suspects: []*finding{{area: "applied"}},
			found:    []*finding{{differences: []image.Difference{{InLevelDB: rowsDiffer}}}}}
		if got := c.bytesShowState(); got != rowsDiffer {
			t.Errorf("rows differ: %v; bytes are compared: %v", rowsDiffer, got)
		}
	}
}

func TestNamesThatHideADatabase(t *testing.T) {
	for _, c := range []struct {
		kind           string
		isUnread, want bool
	}{
		{kind: ".db.keys[*]", want: true},
		{kind: ".db.keys[*].val", want: true},
		{kind: ".db.keys[*].opts.exat", isUnread: true},
		{kind: bytesArea, isUnread: true, want: true},
		{kind: bytesArea},
	} {
		d := image.Difference{Kind: c.kind, InBuntDB: c.kind != bytesArea}
		got := markIfHidesDatabase(NameOf(accept.Restore, d), &image.Survey{Store: c.isUnread}, d)
		if got.HidesDatabase != c.want {
			t.Errorf("%+v: got %t", c, got.HidesDatabase)
		}
	}
}

package fsmcheck_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmprogram"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

const (
	putEmma = `put a {"Title":"Emma","Host":"10.0.0.1","Pages":474}`
	putKim  = `put b {"Title":"Kim","Host":"10.0.0.2","Pages":368}`
)

var (
	oldLogs = []fsmlog.Log{logOf(putEmma, putKim, putEmma, "delete c", "burn a")}
	newLogs = []fsmlog.Log{logOf("count", "lend a")}
)

// keylessPuts generates entries that no test has.
type keylessPuts struct{}

func (keylessPuts) Begin(uint64)                                 {}
func (keylessPuts) Next(time.Time) ([]byte, bool)                { return []byte("put  {}"), true }
func (keylessPuts) Observe(fsmlog.Entry, fsmprogram.Observation) {}
func (keylessPuts) Position() any                                { return nil }
func (keylessPuts) Resume(any)                                   {}
func (g keylessPuts) Renewed([]fsmlog.Log) fsmprogram.Generator  { return g }

type upgradeCase struct {
	// old and new are the traits of the versions.
	name, old, new string
	dropped        []string
	// oldLogs replaces the usual ones.
	oldLogs                                                  []fsmlog.Log
	generates, skipsTests, failOnRollback, failOnDifferences bool

	// word is "held" unless it is set. text is a part of the report; without it, there must be no warning.
	word, text string
}

const oneViolation = "1 of upgrade"

var upgradeCases = []upgradeCase{
	{name: "no change"},
	{name: "a renamed field", new: "renamed"},
	{name: "a retyped field", new: "retyped"},
	{name: "a new field", new: "indexed", text: "state that only the new version has"},
	{name: "a format's number", new: "format", text: "no entry has written"},
	{name: "a changed tag", new: "retagged", word: oneViolation, text: `"Emma" in the old version, "" in the new one`},
	{name: "a removed string", new: "untitled", word: oneViolation, text: "loses data of an old snapshot"},
	{name: "a dropped string", new: "untitled", dropped: []string{"book.Title"}},
	{name: "another dropped string", new: "untitled", dropped: []string{"book.Host"}, word: oneViolation, text: "Title"},
	{name: "a removed number", new: "pageless", text: "may lose a value of an old snapshot, in Data.Books[*].Pages"},

	{name: "a new member of rows", old: "rows", new: "indexed+rows", text: "only the new version has"},
	{name: "a changed tag in rows", old: "rows", new: "retagged+rows", word: oneViolation, text: "Data.Rows[*].Title"},
	{name: "a dropped member of rows", old: "rows", new: "untitled+rows", dropped: []string{"book.Title"}},

	{name: "a migration", new: "header", text: "a rollback fails"},
	{name: "a needed rollback", new: "header", failOnRollback: true, word: "1 of rollback", text: "unknown format"},
	{name: "no migration", new: "header+needs-header", word: oneViolation, text: "cannot restore an old snapshot"},
	{name: "a lossy migration", new: "header+forgets-total", word: oneViolation, text: "Data.Total: 0 from the old"},

	{name: "a new command", new: "lends", text: "entries of the new one (lend)"},
	{name: "a fatal new command", old: "exits-at-unknown", new: "lends", text: "entries of the new one (lend)"},
	{name: "a test's unknown command", new: "lends", oldLogs: []fsmlog.Log{logOf(putKim, "lend b")},
		failOnDifferences: true, text: "that it has always refused"},
	{name: "a nil map", new: "lends+nil-map", word: oneViolation, text: "assignment to entry in nil map"},
	{name: "an invariant", new: "lends+nil-map+has-invariant", word: oneViolation, text: "InvariantLoans failed"},
	{name: "a new rule for old data", new: "one-book", word: oneViolation, text: "does not hold for old data"},
	{name: "a panic at old rows", new: "lends+lends-badly", text: "old entries make a new one fail"},
	{name: "new state in a reply", new: "lends+counts-loans", word: oneViolation, text: "the reply to step 2: 0 from"},
	{name: "new state in old data", new: "lends+adds-loans", word: oneViolation, text: "drift apart"},

	{name: "a reworded error", new: "rewords", text: "may get either reply"},
	{name: "false as an answer", new: "says-if-deleted", failOnDifferences: true, text: "may get either reply"},
	{name: "a new refusal", new: "strict", word: oneViolation, text: "one of the versions, in put"},
	{name: "a removed refusal", old: "strict", word: oneViolation, text: "one of the versions, in put"},
	{name: "another effect", new: "doubles", word: oneViolation, text: "1 from the old snapshot, 2 from the log"},
	{name: "a crash", new: "exits-at-delete", word: oneViolation, text: `[{1 Apply("delete c") → nil} {0 the new`},
	{name: "a refusal hides nothing", new: "retagged+strict", word: "2 of upgrade", text: "Title"},

	{name: "an untested refusal", new: "needs-key", generates: true, text: "the old version's tests lack"},
	{name: "an untested effect", new: "ignores-empty", generates: true, text: "--fail-on upgrade-differences makes"},
	{name: "that effect on request", new: "ignores-empty", generates: true, failOnDifferences: true,
		word: oneViolation, text: "unusual entry: "},
	{name: "a refusal with skipped tests", new: "needs-key", generates: true, oldLogs: []fsmlog.Log{},
		skipsTests: true, text: "the old version's tests lack", word: "undecided"},
	{name: "a refusal without tests", new: "needs-key", generates: true, oldLogs: []fsmlog.Log{},
		word: oneViolation, text: "refuses an old entry"},

	{name: "nondeterminism", old: "noisy", new: "noisy", text: "differs from itself there: Data.Stamp"},
	{name: "a defect behind noise", old: "noisy", new: "noisy+lends+nil-map", word: oneViolation, text: "nil map"},
	{name: "a migration that varies", new: "header+stamps-old", word: oneViolation, text: "Data.Stamp"},
	{name: "no success", old: "refuses-all", word: "undecided", text: "no entry succeeded on the old version"},
	{name: "no data", old: "ignores-snapshots", new: "ignores-snapshots", word: "undecided", text: "restored no data"},
	{name: "no old snapshots", old: "no-snapshots", new: "indexed+format+lends", text: "writes no snapshots"},
	{name: "no snapshots at all", old: "nil-snapshots", new: "renamed+nil-snapshots", text: "writes no snapshots"},
	{name: "late snapshots", old: "saves-late", new: "header+needs-header", word: "undecided", text: "restored no"},
	{name: "no new snapshots", new: "no-snapshots", word: "undecided", text: "restored no data"},
	{name: "borrowed entries", new: "doubles", text: "the old version's tests lack",
		oldLogs: []fsmlog.Log{{Entries: []fsmlog.Entry{{Data: []byte(putKim), IsGenerated: true}}}}},
	{name: "no entries", oldLogs: []fsmlog.Log{}, word: "undecided", text: "the old version has no entries"},
}

func neverSnapshots(traits string) bool {
	return strings.Contains(traits, "no-snapshots") || strings.Contains(traits, "nil-snapshots")
}

func (c upgradeCase) setUp(t *testing.T) (*fsmcheck.Upgrade, *fsmprogram.Program, fsmcheck.Options) {
	old, _ := toyRun(t, "library-"+c.old)
	newer, o := toyRun(t, "library-"+c.new)
	old.Kinds, newer.Kinds = libraryKinds[:3], libraryKinds
	old.NeverSnapshots, newer.NeverSnapshots = neverSnapshots(c.old), neverSnapshots(c.new)
	newer.Dropped = c.dropped
	o.KeepGoing = true
	o.Steps = 5 // the usual old log
	if c.generates || c.word == "" {
		o.Steps = 10
	}

	u := &fsmcheck.Upgrade{Old: old, OldLogs: oldLogs, FailOnRollback: c.failOnRollback,
		FailOnDifferences: c.failOnDifferences, SkipsTests: c.skipsTests}
	if c.oldLogs != nil {
		u.OldLogs = c.oldLogs
	}
	if c.generates {
		old.NewGenerator = func([]fsmlog.Log) fsmprogram.Generator { return keylessPuts{} }
	}
	return u, newer, o
}

// Each defect is one violation even if the search keeps going. Its log repeats it, unless its directives are given.
func TestUpgrades(t *testing.T) {
	for _, c := range upgradeCases {
		t.Run(c.name, func(t *testing.T) {
			if c.new != "renamed" && c.new != "strict" {
				longtest.Require(t, "starts many processes")
			}
			u, newer, o := c.setUp(t)
			result, err := u.Search(t.Context(), newer, newLogs, o)
			c.checkResult(t, check(t, result, err))

			for _, w := range result.Warnings {
				if w.IsCrash != strings.Contains(w.Headline, "panic: ") {
					t.Errorf("IsCrash is %t for %q", w.IsCrash, w.Headline)
				}
			}
			for _, v := range result.Violations {
				recurs := func(directives []accept.Directive) bool {
					o.Accepted = accept.NewSet(directives)
					replayed, err := u.Replay(t.Context(), newer, []fsmlog.Log{v.Log}, o)
					isSame := func(other *fsmcheck.Violation) bool { return other.Key == v.Key }
					return slices.ContainsFunc(check(t, replayed, err).Violations, isSame)
				}
				if !recurs(nil) {
					t.Errorf("the replay lacks %q", v.Key)
				}
				if recurs(directivesOf(t, v)) {
					t.Errorf("%v do not accept %q", v.Findings, v.Key)
				}
			}
		})
	}
}

// checkOnce judges one upgrade, after two entries. That is much cheaper than a search.
func (c upgradeCase) checkOnce(t *testing.T) {
	u, newer, o := c.setUp(t)
	log := logOf(putEmma, putKim, "count")
	log.Places = &fsmlog.Places{Snapshot: 2, Persist: 2}
	result, err := u.Replay(t.Context(), newer, []fsmlog.Log{log}, o)
	c.checkResult(t, check(t, result, err))
}

func (c upgradeCase) checkResult(t *testing.T, result *fsmcheck.Result) {
	t.Helper()
	word, text := textOf(result)
	isNoisy := c.text == "" && len(result.Warnings) > 0
	if want := cmp.Or(c.word, "held"); word != want || !strings.Contains(text, c.text) || isNoisy {
		t.Fatalf("got %s, want %s with %q:\n%s", word, want, c.text, text)
	}
}

func TestSingleUpgrades(t *testing.T) {
	longtest.Require(t, "starts many processes")
	for _, c := range []upgradeCase{
		{name: "a property writes", new: "drains"},
		{name: "that hides nothing", new: "drains+one-book", word: oneViolation, text: "InvariantOneBook failed"},
		{name: "it remembers", old: "no-snapshots+rows", new: "rows+remembers", word: "undecided", text: "Remembers"},

		{name: "a log is refused", old: "no-snapshots", new: "refuses-all", word: oneViolation, text: "refuses an old"},
		{name: "a log breaks a rule", old: "no-snapshots", new: "one-book", word: oneViolation, text: "OneBook"},
		{name: "a log has another effect", old: "no-snapshots", new: "doubles", word: "undecided", text: "Data.Total"},
		{name: "in a renamed field", old: "no-snapshots", new: "renamed+shouts", word: "undecided", text: "Title"},
		{name: "after a denial", old: "no-snapshots", new: "doubles+denied", word: "undecided", text: "sandbox"},
		{name: "a dropped field", old: "no-snapshots", new: "untitled", dropped: []string{"book.Title"}},
		{name: "a log has a noisy effect", old: "no-snapshots+noisy", new: "noisy"},
		{name: "Persist declines", old: "no-snapshots", new: "not-ready", word: "undecided", text: "not ready"},
		{name: "Persist fails", old: "no-snapshots", new: "persists-no-books", word: oneViolation, text: "not ready"},
		{name: "no rollback", old: "no-snapshots", failOnRollback: true, word: "undecided", text: "rollback"},
	} {
		t.Run(c.name, c.checkOnce)
	}
}

func TestADeclinedSnapshotHidesNoViolation(t *testing.T) {
	longtest.Require(t, "starts many processes")
	c := upgradeCase{old: "saves-books", new: "doubles", word: oneViolation, text: "Data.Total"}
	u, newer, o := c.setUp(t)
	declined, saved := logOf(putEmma), logOf(putEmma, putKim)
	declined.Places = &fsmlog.Places{Snapshot: 1, Persist: 1}
	saved.Places = &fsmlog.Places{Snapshot: 2, Persist: 2}

	result, err := u.Replay(t.Context(), newer, []fsmlog.Log{declined, saved}, o)
	c.checkResult(t, check(t, result, err))
}

func TestLostLogsDoNotCountAgainstTheirCommands(t *testing.T) {
	// No snapshot can be restored, so only the log whose entry is left out counts as judged.
	u, newer, o := upgradeCase{old: "needs-header+exits-at-unknown", new: "needs-header",
		oldLogs: []fsmlog.Log{logOf("burn a"), logOf(putKim), logOf(putEmma)}}.setUp(t)
	result, err := u.Search(t.Context(), newer, newLogs, o)
	word, text := textOf(check(t, result, err))
	if word != "undecided" || result.Stats.Judged == 0 || strings.Contains(text, "never succeeded") {
		t.Errorf("got %s with %+v:\n%s", word, result.Stats, text)
	}
}

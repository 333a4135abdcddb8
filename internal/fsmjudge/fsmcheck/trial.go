package fsmcheck

import (
	"time"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// trial is a check with the rule by which its two runs are compared.
type trial struct {
	*check
	problem Problem
	// acceptedAs is the check in the name of a difference.
	acceptedAs accept.Check
	// headline says what is wrong. A place follows it, such as "in values".
	headline string
	// baseSettings and otherSettings complete the check's variants.
	baseSettings, otherSettings settings
	// sameAs names the checks whose finding in a field is the same defect as this one's.
	sameAs []*check

	// memory says how a difference counts that no reply or snapshot shows.
	memory memoryRule
	// reapplies is set if the other side gets entries that its state may hold already. Only its final state counts.
	reapplies bool
	// sharesHistory is set if both sides make the same calls of a database, so that even its files are equal.
	sharesHistory bool
	// isSingle is set if there is no other side. The finding is a failure of the base.
	isSingle bool
	// site is the place that is varied. Its line is empty if all are.
	site protocol.Site
}

type memoryRule int

const (
	memoryCounts memoryRule = iota
	memoryWarns
	memoryWarnsUnlessSaved
	memoryIsIgnored
)

func (t *trial) baseSide() side  { return side{t.base, t.baseSettings} }
func (t *trial) otherSide() side { return side{t.other, t.otherSettings} }

// fits reports whether the trial has something to compare in a script. Without an entry after a restart, it would also
// take a snapshot that raft does not.
func (t *trial) fits(s script) bool {
	switch t {
	case overwriteTrial:
		return len(s.other) > 0
	case installTrial: // raft takes no snapshot before the first command
		return script{entries: s.other}.commands() > 0
	}
	return !t.reapplies || s.cut < len(s.entries)
}

// plainTrial applies a log, judges the properties, and saves the result.
var plainTrial = &trial{check: &check{name: "plain"}, problem: Snapshots, isSingle: true,
	baseSettings: settings{judgesProperties: true}}

// propertyTrial returns the trial that judges the properties on the other side of t. They may read local fields, which
// no comparison does.
func propertyTrial(t *trial) *trial {
	return &trial{check: &check{name: t.name, base: t.other, snapshots: true}, problem: Snapshots, isSingle: true,
		baseSettings: settings{judgesProperties: true}}
}

// lateTrial reads the state once before and once after the goroutines of an entry have run.
var lateTrial = &trial{
	check: &check{name: lateWriteCheck.name, base: lateWriteCheck.other, reason: lateWriteCheck.reason,
		sides: [2]string{"a little later", "when Apply returns"}},
	problem: Nondeterminism, acceptedAs: accept.LateWrite,
	headline:      "the machine changes after Apply has returned",
	otherSettings: settings{isEager: true}, sharesHistory: true,
}

var againTrial = &trial{
	check: &check{name: repeatCheck.name, sides: repeatCheck.sides, memoryOnlyIsNote: true,
		reason: "The clock, random numbers and map order of Go were the same for both. Something else decides: " +
			"a goroutine, a select, an address, the process, or a function of SQL or C."},
	problem: Nondeterminism, acceptedAs: accept.Repetition,
	headline: "two machines that applied the same entries differ", sharesHistory: true,
}

// hasOwnClock reports whether a store of the machine may read the clock, as for CURRENT_TIMESTAMP or a time to live.
func hasOwnClock(s *image.Survey) bool {
	return s.SQL || s.Store
}

// laterTrial finds a clock that a store reads, which no variation reaches. Such a clock often counts whole seconds.
var laterTrial = &trial{
	check: &check{name: repeatCheck.name, sides: [2]string{"in one", "in one that started a second later"},
		reason: "The store reads its own clock or random numbers, as for CURRENT_TIMESTAMP or a time to live. " +
			"Put such values into the entry."},
	problem: Nondeterminism, acceptedAs: accept.Repetition,
	headline: againTrial.headline, sharesHistory: true,
	otherSettings: settings{delay: 1100 * time.Millisecond},
}

var restoreTrial = &trial{
	check:   withSides(restoreCheck, "in the original", "after Restore"),
	problem: Snapshots, acceptedAs: accept.Restore,
	headline: "Restore of a snapshot into a new instance differs from the original",
}

var overwriteTrial = &trial{
	check:   withSides(overwriteCheck, "in a new instance", "in the one that lags"),
	problem: Snapshots, acceptedAs: accept.Restore,
	headline: "Restore of a snapshot into an instance that lags keeps some of its state",
	sameAs:   []*check{restoreCheck},
}

var meanwhileTrial = &trial{
	check: meanwhileCheck, problem: Snapshots, acceptedAs: accept.Persist,
	reapplies: true,
	headline:  "a snapshot holds entries that were applied after Snapshot had returned",
}

// snapshotTrials lists the other trials that depend on the place of the snapshot. More basic defects come first, since they
// make later trials fail too.
var snapshotTrials = []*trial{
	overwriteTrial,
	{check: smallReadsCheck, problem: Snapshots, acceptedAs: accept.Restore,
		headline: smallReadsCheck.headline},
	meanwhileTrial,
	installTrial,
	{
		check: &check{name: snapshotName, other: variant{atCut: afterSnapshot}, snapshots: true,
			sides: [2]string{"without a snapshot", "after one"}, reason: failedSnapshotCheck.reason},
		problem: Snapshots, acceptedAs: accept.Snapshot,
		headline: failedSnapshotCheck.headline,
	},
}

// failedSnapshotTrial only warns of memory: a machine may keep the error for its operator.
var failedSnapshotTrial = &trial{
	check: failedSnapshotCheck, problem: Snapshots, acceptedAs: accept.Snapshot,
	memory: memoryWarns, sameAs: []*check{{name: snapshotName}},
	headline: "a snapshot that fails or is given up changes the machine", otherSettings: settings{dropsSnapshots: true},
}

// maxBatch is the largest MaxAppendEntries that raft allows. Its default is the size of batchCheck.
const maxBatch = 1024

var (
	// batchTrials has full batches, mixed sizes, and pairs. The first batch of the second has one entry.
	batchTrials = []*trial{
		batchTrial(withOther(batchCheck, variant{batch: batchCheck.other.batch, fills: true})),
		batchTrial(batchCheck),
		batchTrial(withOther(batchCheck, variant{batch: 2, fills: true})),
	}
	largestBatchTrial = batchTrial(withOther(batchCheck, variant{batch: maxBatch, fills: true}))
	recoveryTrial     = batchTrial(asNote(recoveryCheck))
)

func batchTrial(w *check) *trial {
	return &trial{check: w, problem: Nondeterminism, acceptedAs: accept.Batches, headline: w.headline}
}

// leaderTrial gives the entries as the leader's machine gets them: not decoded, but as time.Now has made AppendedAt.
var leaderTrial = &trial{
	check: &check{name: "AppendedAt", sides: [2]string{"on a follower", "on the leader"},
		reason: "Only on the leader, AppendedAt has a monotonic reading, which Sub, == and String use. " +
			"Call UTC or Round(0) on it first."},
	problem: Nondeterminism, acceptedAs: accept.AppendedAt, headline: "the leader and a follower differ by AppendedAt",
	baseSettings: settings{view: protocol.OfFollower}, otherSettings: settings{view: protocol.OfLeader},
}

// leaderZoneTrial only warns, since raft's default encoding keeps the offset of the leader's zone.
var leaderZoneTrial = &trial{
	check: &check{name: leaderTrial.name, sides: leaderTrial.sides, note: true,
		reason: "With MsgpackUseNewTimeFormat, a follower gets AppendedAt in UTC, and the leader in its own zone. " +
			"Call UTC on it first."},
	problem: Nondeterminism, acceptedAs: accept.TimeZone, headline: "Apply depends on the zone of AppendedAt",
	otherSettings: settings{view: protocol.OfLeaderInEast},
}

const snapshotName, skippedRestoreName = "snapshot", "restart without Restore"

// afterSnapshot is a variant.atCut function. The machine writes a snapshot, and applies the rest of the script.
func afterSnapshot(r *replica, _ *host, _ script) *replica {
	r.save()
	return r
}

func withSides(w *check, base, other string) *check {
	changed := *w
	changed.sides = [2]string{base, other}
	return &changed
}

func withOther(w *check, other variant) *check {
	changed := *w
	changed.other = other
	return &changed
}

func asNote(w *check) *check {
	changed := *w
	changed.note = true
	return &changed
}

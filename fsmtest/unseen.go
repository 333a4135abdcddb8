package fsmtest

import (
	"bytes"
	"fmt"
	"math"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// Limits for finding "unseen" state: state that the memory walk cannot reach, in files, most storage engines, closures
// or other processes. It shows only in snapshots, so those are compared if memory shows no difference. A snapshot's
// encoding may vary harmlessly, for example with map order. A difference therefore counts only if it exceeds all
// differences between identically treated machines.
const (
	unseenEntries = 200 // limit on the entries before the snapshot in findUnseen's script
	unseenSamples = 64  // runs per variant; a map of two keys has its rarer order one time in eight
	unseenTime    = 2 * time.Second
	lengthSlack   = 8    // difference in snapshot length that is always tolerated, in bytes
	databasePage  = 4096 // size of a database page, in bytes
)

// findUnseen detects differences in state that the memory walk cannot reach. It compares the final snapshots of the
// two variants of w, and returns a finding if they differ consistently. It applies only to checks that restore a
// snapshot, and only if Options.State is nil.
func (rn *runner) findUnseen(w *check, s script) *finding {
	if !rn.mayMissState() || !w.restores {
		return nil
	}
	if w.name != "meanwhile" { // drop the commands after the snapshot, which could repair the lost state
		s = s.without(s.cut, len(s.entries))
	}
	if s = s.without(0, max(0, s.cut-unseenEntries)); !rn.canSnapshot(s.entries[:s.cut]) {
		return nil
	}
	s = s.without(min(len(s.entries), s.late+1), len(s.entries))
	base, other := rn.runScript(s, w.base), rn.runScript(s, w.other)
	if base.failure != nil || other.failure != nil || bytes.Equal(base.finalSnapshot, other.finalSnapshot) {
		return nil
	}
	differ := rn.alwaysDiffer
	switch {
	case rn.survey.HasPageFile() && (len(base.finalSnapshot)-len(other.finalSnapshot))%databasePage == 0:
		// The snapshots are probably copies of a database file, whose pages may be laid out differently after a
		// Restore.
		return nil
	case histogramOf(base.finalSnapshot) != histogramOf(other.finalSnapshot):
	case !rn.usesFiles && len(rn.survey.Skipped) == 0:
		return nil
	default:
		differ = rn.alwaysReordered
	}
	if rn.explained(base, other, rn.runScript(s, w.base)) || !differ(w, s) {
		return nil
	}
	return unseenFinding(w, s, base, other)
}

// mayMissState reports whether the machine can have state that the comparison of memory misses.
func (rn *runner) mayMissState() bool {
	onlyDatabase := rn.survey.Database && !rn.survey.Files && !rn.survey.Store
	if !rn.survey.HasPageFile() && len(rn.survey.Skipped) > 0 { // such as a closure beside pebble
		onlyDatabase = false
	}
	return rn.State == nil && (!onlyDatabase || len(rn.coverage.unread) > 0)
}

// unseenFinding returns the finding that the final snapshots of two outcomes differ.
func unseenFinding(w *check, s script, base, other *outcome) *finding {
	next := image.Difference{Path: "the next snapshot", Before: image.NewLeaf(image.Quoted, string(base.finalSnapshot), false),
		After: image.NewLeaf(image.Quoted, string(other.finalSnapshot), false)}
	return &finding{check: w, where: unseen, differences: []image.Difference{next}, script: s}
}

// explained reports whether the final snapshots of base and other may differ only because of memory that is
// deliberately not compared, such as a cache or an ignored field. Two conditions must hold. First, their memory differs
// at a path where base and alike agree; alike is a second run under base's variant. Second, the snapshots' lengths
// differ by at most a quarter of the bytes that the commands added to an empty machine's snapshot. The second condition
// is waived if the commands added none.
func (rn *runner) explained(base, other, alike *outcome) bool {
	always := noise{}
	always.add("", base.end, alike.end)
	if always.explains(base.end, other.end) {
		return false
	}
	added, changed := len(base.finalSnapshot)-len(rn.runScript(script{}, variant{}).finalSnapshot), len(base.finalSnapshot)-len(other.finalSnapshot)
	return added <= 0 || 4*max(changed, -changed) <= added
}

// alwaysDiffer runs s many times under each of the check's two variants. It reports whether snapshots from different
// variants are always clearly further apart than any two from the same variant.
func (rn *runner) alwaysDiffer(w *check, s script) bool {
	var sides [2][]histogram
	within, between := [2]int{}, [2]int{math.MaxInt, math.MaxInt}
	for n, until := 0, rn.deadlineIn(unseenTime); n < unseenSamples && (n < 4 || rn.now().Before(until)); n++ {
		for side, how := range []variant{w.base, w.other} {
			h := histogramOf(rn.runScript(s, how).finalSnapshot)
			for i := range sides[side] {
				d := h.distance(&sides[side][i])
				within = [2]int{max(within[0], d[0]), max(within[1], d[1])}
			}
			for i := range sides[1-side] {
				d := h.distance(&sides[1-side][i])
				between = [2]int{min(between[0], d[0]), min(between[1], d[1])}
			}
			sides[side] = append(sides[side], h)
		}
		// Byte counts prove nothing for a page file, whose pages always differ. Only the lengths are compared then.
		alike := between[0] <= 2*within[0] || rn.survey.HasPageFile()
		if alike && between[1] <= 2*within[1]+lengthSlack || rn.isOverdue() {
			return false
		}
	}
	return true
}

// alwaysReordered handles snapshots that have the same bytes in a different order. It reports whether each of the
// check's two variants writes the same snapshot in every run, and the two differ. It returns true only after
// unseenSamples runs of each, since a few runs cannot rule out random map order.
func (rn *runner) alwaysReordered(w *check, s script) bool {
	base, other := rn.runScript(s, w.base).finalSnapshot, rn.runScript(s, w.other).finalSnapshot
	for range unseenSamples {
		if bytes.Equal(base, other) || rn.isOverdue() ||
			!bytes.Equal(base, rn.runScript(s, w.base).finalSnapshot) || !bytes.Equal(other, rn.runScript(s, w.other).finalSnapshot) {
			return false
		}
	}
	return true
}

// unseenReason returns the advice that ends the report of a difference that shows only in snapshots.
func (rn *runner) unseenReason() string {
	text := "The test sees no such difference in memory, so the state is in a place that it skips"
	if len(rn.Ignore) > 0 {
		text += ", or that Options.Ignore hides"
	}
	return text + ".\nIf the two snapshots hold the same state, let Options.State return that state."
}

// coverage records what the command lists have exercised so far, for the summary and to detect a test that compared
// nothing.
type coverage struct {
	commands, longestList, largestSnapshot int
	// memoryChange reports whether commands have changed memory that is compared, ignoredChange whether they have
	// changed any memory, ignored or not, and snapshotChange whether they have changed the snapshots.
	memoryChange, ignoredChange, snapshotChange bool
	// matched records, for each pattern of Options.Ignore, whether it has matched a path.
	matched map[string]bool
	// unread holds the error for each database table that could not be read, by name.
	unread map[string]string
	// varied is the first script after which equal machines wrote different snapshots, or nil.
	varied     *script
	variedSeed uint64
}

func (s *coverage) anyChange() bool { return s.memoryChange || s.ignoredChange || s.snapshotChange }

// recordCoverage updates rn.coverage from out, the outcome of running s without a variant.
func (rn *runner) recordCoverage(s script, out *outcome) {
	rn.coverage.commands += s.commands()
	rn.coverage.largestSnapshot = max(rn.coverage.largestSnapshot, len(out.finalSnapshot))
	rn.coverage.longestList = max(rn.coverage.longestList, s.commands())
	rn.coverage.findUnread(out.cut, out.end)
	rn.matchPatterns(out)
	if rn.coverage.memoryChange {
		return
	}
	a, b, always := rn.runScript(script{}, variant{}), rn.runScript(script{}, variant{}), noise{}
	always.add("", a.end, b.end)
	for _, state := range []*image.Image{out.cut, out.end} {
		rn.coverage.ignoredChange = rn.coverage.ignoredChange || !always.explains(a.end, state)
		rn.coverage.memoryChange = rn.coverage.memoryChange || len(rn.differences("", always, a.end, state)) > 0
	}
	rn.coverage.snapshotChange = rn.coverage.snapshotChange || histogramOf(a.finalSnapshot) != histogramOf(out.finalSnapshot)
}

// checkCoverage fails the test if the commands changed neither memory nor snapshots, so that nothing was compared. It
// also logs the notes about Options.Ignore and unreadable tables.
func (rn *runner) checkCoverage() {
	rn.t.Helper()
	rn.reportPatterns()
	rn.reportUnread()
	if s := &rn.coverage; !rn.failed && !s.anyChange() {
		rn.logOrFail(fmt.Sprintf("%s changed neither the machine's memory nor its snapshots, so nothing was compared.\n"+
			"Either Command makes no valid command, or Snapshot omits a state that the test cannot see: "+
			"let Options.State return it.\n", plural.Of(s.commands, "command")), false)
	}
}

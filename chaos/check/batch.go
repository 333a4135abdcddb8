package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// Batch aggregates the verdicts of many runs. The zero value is an empty batch.
type Batch struct {
	// Runs counts the runs by their judgements.
	Runs verdict.Counts
	// Marks counts how often each rare code path was reached. Struck counts the operations that faults affected, by
	// kind of fault (see faultKind).
	Marks  map[history.MarkName]uint64
	Struck map[string]uint64
	Rounds uint64
	Calls  uint64
	// Untested counts the undecided runs that have Verdict.Untested set.
	Untested uint64
	// Successes is the sum over the runs.
	Successes Successes

	skipped []string // the different notes on steps that runs have left out, sorted
}

// Add adds a run's verdict.
func (b *Batch) Add(v Verdict) {
	if b.Marks == nil {
		b.Marks, b.Struck = map[history.MarkName]uint64{}, map[string]uint64{}
	}
	b.Runs.Add(v.Judgement)
	if v.Judgement == verdict.Undecided && v.Untested {
		b.Untested++
	}
	for m, n := range v.Marks {
		b.Marks[m] += n
	}
	for _, f := range v.Faults {
		b.Struck[faultKind(f.Text)] += f.Struck
	}
	for _, note := range skippedSteps(&v) {
		if i, known := slices.BinarySearch(b.skipped, note); !known {
			b.skipped = slices.Insert(b.skipped, i, note)
		}
	}
	b.Successes = b.Successes.Plus(v.Successes)
	b.Rounds += v.Totals.Rounds
	b.Calls += v.Totals.OK
}

// faultKind returns the kind in a fault's plan line: "crash" for "at 3s for 1s crash nodes=2".
func faultKind(line string) string {
	words := strings.Fields(line)
	for len(words) > 2 && (words[0] == "at" || words[0] == "for") {
		words = words[2:]
	}
	if len(words) == 0 {
		return "?"
	}
	return words[0]
}

// Missing returns the rare code paths in wanted that no run reached. A nil wanted stands for all of history.MarkNames.
// A batch proves nothing about a path that it missed.
func (b *Batch) Missing(wanted []history.MarkName) []history.MarkName {
	if wanted == nil {
		wanted = history.MarkNames()
	}
	var missing []history.MarkName
	for _, m := range wanted {
		if b.Marks[m] == 0 {
			missing = append(missing, m)
		}
	}
	return missing
}

// Idle returns the sorted kinds of faults that were planned but never had an effect.
func (b *Batch) Idle() []string {
	var idle []string
	for kind, n := range b.Struck {
		if n == 0 {
			idle = append(idle, kind)
		}
	}
	slices.Sort(idle)
	return idle
}

// Judgement returns the worst judgement of the runs: a violation, then a harness failure, then undecided. Runs that only
// tested too little (Verdict.Untested) are left out. A batch is at best undecided if no run agreed, or if it missed a
// rare code path in wanted (see Missing).
func (b *Batch) Judgement(wanted []history.MarkName) verdict.Verdict {
	for _, j := range []verdict.Verdict{verdict.Violation, verdict.HarnessError} {
		if b.Runs.Of(j) > 0 {
			return j
		}
	}
	if b.Runs.Of(verdict.Undecided) > b.Untested || b.Runs.Of(verdict.Agreed) == 0 || len(b.Missing(wanted)) > 0 {
		return verdict.Undecided
	}
	return verdict.Agreed
}

// ManySeeds is a threshold for Batch.Conclude: a batch of at least this many planned runs is undecided unless it
// reaches every rare code path in Reachable.
const ManySeeds = 300

// Conclude returns the overall Judgement of the batch. layer is "sim" or "real", planned is the number of runs that
// were requested, and cut says that the batch stopped early, in which case it cannot be Agreed. If planned is at least
// ManySeeds, Agreed also requires every path in Reachable(layer).
func (b *Batch) Conclude(layer string, planned uint64, cut bool) verdict.Verdict {
	wanted := Reachable(layer)
	if planned < ManySeeds {
		wanted = []history.MarkName{}
	}
	if j := b.Judgement(wanted); j != verdict.Agreed || !cut {
		return j
	}
	return verdict.Undecided
}

// Reachable returns the rare code paths that runs can reach on a layer: "real" for real processes, or "sim".
func Reachable(layer string) []history.MarkName {
	if layer != "real" {
		return history.MarkNames()
	}
	return []history.MarkName{history.MarkInstall, history.MarkTruncated, history.MarkRestored, history.MarkReplayed,
		history.MarkLeaderInFlight, history.MarkUnknown, history.MarkDiskFull, history.MarkDiskFailed, history.MarkSyncFailed,
		history.MarkPaused, history.MarkCheckpointBad, history.MarkWiped, history.MarkTransfer, history.MarkPartitionLeader,
		history.MarkOptionsChanged, history.MarkStaleRead, history.MarkOutOfFuel}
}

// Sentence summarises the batch. It also names the paths in Missing(wanted), the faults in Idle, and the steps that
// any run has left out.
func (b *Batch) Sentence(wanted []history.MarkName) string {
	text := fmt.Sprintf("%s: %d agreed, %d with a violation, %d undecided, %d failed; %d rounds, %d calls.",
		plural.Of(b.Runs.Total(), "run"), b.Runs.Of(verdict.Agreed), b.Runs.Of(verdict.Violation),
		b.Runs.Of(verdict.Undecided), b.Runs.Of(verdict.HarnessError), b.Rounds, b.Calls)
	text += b.Successes.Sentence()
	if b.Untested > 0 && b.Runs.Of(verdict.Agreed) > 0 {
		text += fmt.Sprintf(" %s only tested too little, which does not make the batch undecided.",
			plural.Of(b.Untested, "undecided run"))
	}
	if missing := b.Missing(wanted); len(missing) > 0 {
		var words []string
		for _, m := range missing {
			words = append(words, string(m))
		}
		text += fmt.Sprintf(" Nothing is proved about what never happened: %s.", strings.Join(words, ", "))
	}
	if idle := b.Idle(); len(idle) > 0 {
		text += fmt.Sprintf(" These faults never had an effect: %s.", strings.Join(idle, ", "))
	}
	for _, note := range b.skipped {
		text += " " + note
	}
	return text
}

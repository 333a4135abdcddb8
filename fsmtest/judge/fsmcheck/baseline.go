package fsmcheck

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
)

// baseline is what a runner has learned about the machine in general: what a new machine looks like, where two new
// machines differ, and which parts of its state can be read. Comparisons use it to tell a defect from harmless
// variation. An image is a copy of the machine's memory and databases.
type baseline struct {
	// machine describes the first machine: its type, its optional interfaces and its properties.
	machine protocol.Machine
	// emptyState is the state of a new machine, before any entry.
	emptyState session.State
	noise      noise
	// localsChangedByApply names the //lockstep:local fields that entries have changed in any run.
	localsChangedByApply []string
	// survey says what the images so far have read and left out. Its field Files is set once entries have changed a
	// plain file.
	survey image.Survey
	// changesMemory is set once entries have changed memory or a database.
	changesMemory bool
	// emptyStateError is the error that Snapshot or Persist returns in a new machine. It is nil until that has been
	// tried, and points to a zero Failure if there is no error.
	emptyStateError *session.Failure
	// emptySnapshotBreaks is set if a snapshot of a new machine has panicked, crashed or hung.
	emptySnapshotBreaks bool
	// bootstrap is the configuration entry that precedes a log which begins with a command, or nil.
	bootstrap *entry
	// acceptsIndexZero is set if the machine works when that entry has the index 0.
	acceptsIndexZero bool
	// hasKeptState is set once a machine has had data after a restart, before any entry.
	hasKeptState bool
}

func (b *baseline) hasProperties() bool { return len(b.machine.Invariants)+len(b.machine.AtRest) > 0 }

// hasUnreadState reports whether the entries may have changed something that no image holds.
func (b *baseline) hasUnreadState() bool {
	return b.survey.Files || b.survey.Store || !b.changesMemory
}

// savesMemory reports whether snapshots may hold memory, whose encoding can differ although its image does not.
func (b *baseline) savesMemory() bool {
	return b.changesMemory || !b.survey.Files && !b.survey.Store
}

// hasData reports whether a state differs from that of a new machine in more than counters.
func (b *baseline) hasData(state *image.Image) bool {
	isData := func(d image.Difference) bool { return !b.noise.has(d) && !d.Scalar && !d.InLevelDB }
	return slices.ContainsFunc(image.Distinct(b.emptyState.Image, state), isData)
}

// noteState adds a state that a run has read to the survey, and to localsChangedByApply.
func (b *baseline) noteState(state session.State) {
	b.survey.Files = b.survey.Files || state.ChangedFiles
	for _, survey := range state.Surveys {
		mergeSurvey(&b.survey, survey)
	}

	// Changes by Restore do not count, since Restore also has to reset the fields in which a property remembers values.
	if state.OnlyApplied && b.emptyState.Image != nil {
		b.localsChangedByApply = ordered.Add(b.localsChangedByApply, changedLocal(b.emptyState, state)...)
	}
}

func mergeSurvey(into *image.Survey, s image.Survey) {
	into.Skipped = ordered.Add(into.Skipped, s.Skipped...)
	into.Layouts = ordered.Add(into.Layouts, s.Layouts...)
	into.Marked = ordered.Add(into.Marked, s.Marked...)
	into.Pending = ordered.Add(into.Pending, s.Pending...)
	into.Uncommitted = ordered.Add(into.Uncommitted, s.Uncommitted...)
	into.Database = into.Database || s.Database

	// The rows of goleveldb only warn, so it counts as an unread store: the bytes of its snapshots must be compared.
	into.Store = into.Store || s.Store || s.Provisional
	into.Files = into.Files || s.Files
	into.SQL = into.SQL || s.SQL
}

// hasOwnClock reports whether the machine has a store that may read a clock which the judge cannot control, as for
// CURRENT_TIMESTAMP or a time to live.
func hasOwnClock(s *image.Survey) bool { return s.SQL || s.Store }

// noise is a set of places that differ between runs for a harmless reason, and that comparisons ignore. The baseline's
// noise has the places that differ before any entry, such as a port or the time of the start.
type noise struct {
	// paths has single places, with their keys.
	paths []string
	// patterns has paths with [*] in place of keys, as in image.Difference.Kind. They stand for collections whose keys
	// differ, and for fields that differ in many elements.
	patterns []string
}

// learn adds the places in which two images differ. A collection whose keys differ is added whole.
func (n *noise) learn(a, b *image.Image) {
	if a == nil || b == nil {
		return
	}

	counts := map[string]int{}
	for _, d := range image.Distinct(a, b) {
		counts[d.Kind]++
		hasOtherKeys := d.Before == nil || d.After == nil
		if !hasOtherKeys {
			n.paths = ordered.Add(n.paths, d.Path)
		}

		// Distinct lists at most MaxOfKind differences of a pattern. If it has listed so many, it may have left out
		// others, such as a sixth shard.
		if !d.IsData() && (hasOtherKeys || counts[d.Kind] == image.MaxOfKind) {
			n.patterns = ordered.Add(n.patterns, d.Kind)
		}
	}
}

func (n *noise) has(d image.Difference) bool {
	return slices.Contains(n.paths, d.Path) || slices.Contains(n.patterns, d.Kind)
}

// idleTime is how long a new machine is left alone, to see what its goroutines change without an entry.
const idleTime = 60 * time.Millisecond

// learnBaseline creates the first machines. It finds out what differs between two new machines, and whether machines
// can share a process.
func (rn *runner) learnBaseline() error {
	rn.machine = rn.execute(settings{}, session.Open{}).Machine
	rn.host.Stop()

	// The first two machines share a process. Further ones get a process each, or some idle time, to show the noise.
	first := rn.play(script{}, check.Uninterrupted)
	second := rn.play(script{}, check.Uninterrupted)
	rn.emptyState = first.lastState()
	rn.inNewProcesses(func() {
		rn.noise.learn(first.End, rn.play(script{}, check.Uninterrupted).End)
		rn.noise.learn(first.End, rn.play(script{}, check.Settled(idleTime)).End)
		if hasOwnClock(&rn.survey) { // a table of migrations may have their times
			rn.noise.learn(first.End, rn.play(script{}, check.Later.Other).End)
		}
	})

	if a := rn.abandoned; a.is(sharedProcessCrashed) {
		rn.isolate("a process with several has crashed")
		rn.abandoned = nil
		return rn.learnBaseline()
	} else if a != nil {
		return cmp.Or(a.err, errors.New(a.reason))
	}
	rn.isolateIfUnlikeFirst(second)

	// Real replicas start at other times, and with other random numbers.
	for _, source := range sourcesOf(first.Sites[session.InConstructor]) {
		for variant := 1; variant <= source.Variants(); variant++ {
			how := session.Environment{Phase: session.InConstructor,
				Variation: protocol.Variation{Source: source, Variant: variant}}
			rn.noise.learn(first.End, rn.play(script{}, check.Uninterrupted.In(how)).End)
			rn.clearAbandoned() // the constructor may fail at that time, as when a certificate has expired
		}
	}
	rn.learnBootstrap()
	return nil
}

// isolateIfUnlikeFirst gives each further machine its own process if the new machine of a run differs from the first
// machine in more than noise.
func (rn *runner) isolateIfUnlikeFirst(run *runResult) {
	isForeign := func(d image.Difference) bool { return !rn.noise.has(d) }
	if run.End != nil && slices.ContainsFunc(image.Distinct(rn.emptyState.Image, run.End), isForeign) {
		rn.isolate("a second one does not start like the first")
	}
}

// isolateIfSharing looks, in the first logs and then in every tenth, for state that earlier machines have left in the
// process. Such state would hide what a snapshot loses. It reports whether it has therefore isolated the machines.
func (rn *runner) isolateIfSharing() bool {
	if rn.isolated || (rn.logNumber > check.FirstLogs && rn.logNumber%10 != 0) {
		return false
	}
	rn.isolateIfUnlikeFirst(rn.play(script{}, check.Uninterrupted))
	if rn.isolated || !rn.hasUnreadState() {
		return rn.isolated
	}

	// No image shows the unread state, so compare the sizes of empty snapshots in this process and in a new one.
	used := rn.emptySnapshot()
	rn.host.Stop()
	if fresh := rn.emptySnapshot(); len(used.Final) != len(fresh.Final) && !rn.isAbandoned() {
		rn.isolate("a second one does not start like the first")
	}
	return rn.isolated
}

// noteChanges records whether the entries of a run have changed anything that the judge can see. A search in which they
// never do is undecided.
func (rn *runner) noteChanges(run *runResult) {
	if !run.isComplete() {
		return
	}

	for _, state := range []*image.Image{cmp.Or(run.Cut, run.End), run.End} {
		for _, d := range withoutProvisional(image.Distinct(rn.emptyState.Image, state)) {
			// A scalar does not count: a machine that keeps its state in files may still count its entries in memory.
			rn.changesMemory = rn.changesMemory || (!rn.noise.has(d) && !d.Scalar)
			if !rn.noise.has(d) {
				rn.search.tally.changed.Store(true)
			}
		}
	}
	if rn.search.tally.changed.Load() || run.Final == nil {
		return
	}

	// No image shows a change, but the snapshot may. A header can differ in each snapshot, though hardly in its length.
	// So the contents count only if two empty snapshots agree.
	a, b := rn.emptySnapshot(), rn.emptySnapshot()
	isLonger := len(run.Final) > len(a.Final)+lengthSlack
	differs := isLonger || (sameContents(a, b) && !sameContents(a, run))
	isNoLongerRefused := a.failure != nil
	if isNoLongerRefused || (a.Final != nil && differs) {
		rn.search.tally.changed.Store(true)
	}
}

// emptySnapshot takes a snapshot of a new machine, for comparison. A failure is no finding. After a panic, a hang or a
// crash, it returns an empty result and never tries again.
func (rn *runner) emptySnapshot() *runResult {
	if rn.emptySnapshotBreaks || rn.isAbandoned() {
		return &runResult{}
	}
	run := rn.execute(settings{}, session.Open{}, session.FinalSnapshot{})
	if rn.clearAbandoned() || (run.failure != nil && !run.failure.HasReturned()) {
		rn.emptySnapshotBreaks = true
		return &runResult{}
	}
	return run
}

// ignoreEmptyStateError removes an error of Snapshot from a run if a new machine returns the same error. Such an error
// says that there is nothing to save, and raft tries again later.
func (rn *runner) ignoreEmptyStateError(run *runResult) *runResult {
	if f := run.failure; f.Is(session.Error, session.Goexit) && f.Op == protocol.Snapshot && rn.isEmptyStateError(f) {
		run.failure, run.emptyStateError = nil, f
		rn.ledger.caveat("Snapshot returned an error in some states, as it does in a new machine")
	}
	return run
}

// isEmptyStateError reports whether f has the text of the error with which a snapshot of a new machine fails.
func (rn *runner) isEmptyStateError(f *session.Failure) bool {
	if rn.isAbandoned() {
		return false
	}
	if rn.emptyStateError == nil {
		rn.emptyStateError = cmp.Or(rn.emptySnapshot().failure, &session.Failure{})
	}
	return f.Text == rn.emptyStateError.Text && !f.Is(session.NilSnapshot)
}

// learnKeptState updates and returns hasKeptState, which decides whether restarts follow NoSnapshotRestoreOnStart. A
// machine that starts empty is restored despite that option, since its server may set the option only when it trusts
// the disk. That misses the defect of a server that always sets it and always starts empty, so the verdict has a
// caveat.
func (rn *runner) learnKeptState(s script) bool {
	if rn.machine.HasFolder && rn.program.SkipsRestoreOnStart.At != "" && !rn.hasKeptState {
		rn.hasKeptState = rn.restartsWithData(s)
	}
	return rn.hasKeptState
}

// restartsWithData reports whether a machine that has applied a script has data after a restart, before any entry.
func (rn *runner) restartsWithData(s script) bool {
	ops := slices.Concat(check.Ops{session.Open{}}, s.Apply(0, len(s.Entries)), check.Ops{session.Restart{}})
	state := rn.execute(settings{}, append(ops, session.CaptureEnd)...).End
	hasData := state != nil && rn.hasData(state)
	if hasData || !rn.hasUnreadState() {
		return hasData
	}

	// Data that no image shows make a snapshot longer than that of a new machine.
	empty := rn.emptySnapshot().Final
	return empty != nil &&
		len(rn.execute(settings{}, append(ops, session.FinalSnapshot{})...).Final) > len(empty)+lengthSlack
}

package twin

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// A search without a violation passes only if its twins have compared enough. This file counts what they have compared
// and left out, and words that for the verdict.

// Counts say what a Checker has compared, and what it could not.
type Counts struct {
	// sequences counts the sequences that were checked for nondeterminism, and in which an update has run to its end.
	sequences uint64
	// sequencesReading counts for each source how many of those sequences have read it.
	sequencesReading [hooks.Sources]uint64
	// restores counts the snapshots after an update that were restored into a new instance.
	restores uint64
	// laggingRestores counts the snapshots after an update that were restored into a lagging instance.
	laggingRestores uint64
	// callsAfterRestore counts the calls on restored sides whose replies were compared.
	callsAfterRestore uint64
	// retention is the evidence that snapshots keep the state.
	retention retention
	// overlaps counts the snapshots that were persisted after later calls, and then compared.
	overlaps uint64
	// blocksApply is set if a call has blocked between Snapshot and Persist.
	blocksApply bool
	// live is set if there was a liveWarning.
	live bool
	// refusedWhenNew is set if Snapshot has returned an error for a state that no update had changed.
	refusedWhenNew bool
	// refusedAfterInvalidEntry is set if Snapshot has returned an error after an entry that was no command.
	refusedAfterInvalidEntry bool

	// tooSlow counts the runs that have ended at one of Lockstep's limits.
	tooSlow uint64
	// unreadable says why no field can be read, or is "".
	unreadable string
	// skipped lists the parts of the state that were not compared.
	skipped []string
	// unstable has the methods whose replies after a Restore were not compared, since they depend on an order.
	unstable []string
	// unordered lists the queries whose different order after a Restore was attributed to local fields.
	unordered []string
	// private has the methods whose replies after a Restore differed in private fields.
	private []string
	// otherOffsets lists the methods whose replies had times with the offset of the restored side's zone.
	otherOffsets []string
	// localTimes has the fields and replies whose times had the offset of each twin's own zone.
	localTimes []string
	// telemetry has the libraries whose insides were not compared.
	telemetry []string
	// guesses lists the differences that were assumed to be in a container's layout, and not in its data.
	guesses []string
	// unset lists the nil fields that have caused an unsetWarning.
	unset []string
}

const (
	// maxCounted limits the length of a list that addNames builds.
	maxCounted = 1000
	// maxNamed limits the names that a verdict shows of one list.
	maxNamed = 5
)

// abbreviated returns the first names of a list, and then the number of the others.
func abbreviated(names []string) []string {
	if len(names) <= maxNamed {
		return names
	}
	return append(names[:maxNamed:maxNamed], fmt.Sprintf("and %d more", len(names)-maxNamed))
}

func joinNames(names []string) string { return strings.Join(abbreviated(names), ", ") }

// addNames appends the names that list lacks, up to a length of maxCounted.
func addNames(list []string, names ...string) []string {
	for _, name := range names {
		if len(list) < maxCounted && !slices.Contains(list, name) {
			list = append(list, name)
		}
	}
	return list
}

func (n *Counts) addSkipped(parts ...string) { n.skipped = addNames(n.skipped, parts...) }
func (n *Counts) addUnstable(method string)  { n.unstable = addNames(n.unstable, method) }

// addComparison notes what a comparison has skipped or guessed.
func (n *Counts) addComparison(found *gostate.TwinChanges) {
	n.addSkipped(found.NotCompared()...)
	n.telemetry = addNames(n.telemetry, found.Telemetry...)
	for _, g := range found.Guesses {
		n.guesses = addNames(n.guesses, g.String())
	}
}

// addSequence counts a run whose twins have been checked. read holds the sources that it has read.
func (n *Counts) addSequence(r *run, read *reads) {
	if r.truncated {
		n.tooSlow++
	}
	if !r.changesState() {
		return
	}
	n.sequences++
	for source := range read {
		n.sequencesReading[source] += uint64(min(read[source], 1))
	}
}

func (n *Counts) addRestore(saved *run, t trial) {
	switch {
	case !saved.changesState():
	case t.lag == 0:
		n.restores++
	default:
		n.laggingRestores++
	}
}

// Totals has the counts of each program.
type Totals map[*Program]*Counts

// Add adds the counts of a checker.
func (t Totals) Add(c *Checker) {
	n, other := cmp.Or(t[c.Program], &Counts{}), &c.Counts
	t[c.Program] = n

	n.sequences += other.sequences
	for i := range n.sequencesReading {
		n.sequencesReading[i] += other.sequencesReading[i]
	}
	n.restores += other.restores
	n.laggingRestores += other.laggingRestores
	n.callsAfterRestore += other.callsAfterRestore
	n.overlaps += other.overlaps
	n.blocksApply = n.blocksApply || other.blocksApply
	n.live = n.live || other.live
	n.retention.add(&other.retention)
	n.refusedWhenNew = n.refusedWhenNew || other.refusedWhenNew
	n.refusedAfterInvalidEntry = n.refusedAfterInvalidEntry || other.refusedAfterInvalidEntry
	n.tooSlow += other.tooSlow
	n.unreadable = cmp.Or(n.unreadable, other.unreadable)
	n.addSkipped(other.skipped...)
	n.unstable = addNames(n.unstable, other.unstable...)
	n.unordered = addNames(n.unordered, other.unordered...)
	n.private = addNames(n.private, other.private...)
	n.otherOffsets = addNames(n.otherOffsets, other.otherOffsets...)
	n.localTimes = addNames(n.localTimes, other.localTimes...)
	n.unset = addNames(n.unset, other.unset...)
	n.guesses = addNames(n.guesses, other.guesses...)
	n.telemetry = addNames(n.telemetry, other.telemetry...)
}

// Amend adds the results of twins to r, which already has a verdict. It covers the checks that failOn names, and those
// that are on by default. It makes a pass undecided if a required check has judged nothing.
func (t Totals) Amend(target *runner.Target, r *runner.Result, failOn sequence.Set[sequence.Problem]) {
	// There is nothing to add without twins, or after a violation that is more than a field difference.
	named := slices.ContainsFunc(failOn, sequence.Problem.NeedsTwins)
	if (!named && !target.Config.UsesTwins()) || (r.Verdict == verdict.Violation && len(r.Consequences()) > 0) {
		return
	}

	var passed, gaps []string
	undecided := ""
	programs := slices.SortedFunc(maps.Keys(t), func(a, b *Program) int { return cmp.Compare(a.Name, b.Name) })
	for _, p := range programs {
		requires := func(problem sequence.Problem) bool {
			return failOn.Has(problem) || target.Requires(p.Name, problem)
		}
		fails := func(problem sequence.Problem) bool {
			return requires(problem) || (r.Replays == nil && target.FailsOn(p.Name, problem))
		}
		if !fails(sequence.ProblemNondeterminism) && !fails(sequence.ProblemSnapshots) {
			continue
		}

		v := programVerdict{Program: p, Counts: t[p], replay: r.Replays != nil}
		if len(target.Apps) > 1 {
			v.ofProgram = " of " + p.Name
		}
		if fails(sequence.ProblemNondeterminism) {
			passed, undecided = append(passed, v.twinsSentence()), cmp.Or(undecided, v.whyNoTwins())
		}

		// A check of snapshots that is not required, and has seen no loss, leaves only a caveat if it has judged too
		// little.
		switch why := v.whyNoRestores(); {
		case !fails(sequence.ProblemSnapshots):
		case p.Pair && why != "" && !requires(sequence.ProblemSnapshots) && len(v.retention.lost) == 0:
			gaps = append(gaps, "the search has judged too little of Snapshot and Restore"+v.ofProgram)
		case p.Pair:
			passed, undecided = append(passed, v.restoresSentence()), cmp.Or(undecided, why)
			if undecided == "" {
				gaps = append(gaps, v.retentionGaps()...)
			}
		default:
			gaps = append(gaps, p.missingPair())
		}

		// Mention a lost package variable together with the field differences. Otherwise the user would accept those,
		// and only then learn that the search is undecided.
		losesVariable := p.isFSM && !v.replay && len(v.retention.lost) > 0
		if losesVariable && r.Verdict == verdict.Violation {
			r.Notes = append(r.Notes, display.OneLine(v.whyNotRetained())+".")
		}
		gaps = append(gaps, p.warningCaveats(r.Warnings)...)
		gaps = append(gaps, v.gaps()...)
	}

	for _, a := range target.Apps {
		if named && !slices.ContainsFunc(programs, func(p *Program) bool { return p.Name == a.Name }) {
			gaps = append(gaps, a.Name+" had no twins, since it was not given as a Go package's source")
		}
	}

	if r.Verdict == verdict.Held && undecided != "" {
		r.Conclude(verdict.Undecided, runner.Say("%s", undecided).And(runner.Clauses(runner.Reason, gaps...)))
	}
	r.AddTwinSummary(runner.Clauses(runner.Sentence, passed...).And(runner.Clauses(runner.TwinCaveat, gaps...)))
}

// warningCaveats returns a clause for each warning of the program's nondeterminism.
func (p *Program) warningCaveats(warnings []*runner.Failure) (clauses []string) {
	for _, w := range warnings {
		if w.Problem == sequence.ProblemNondeterminism && w.Canister == p.Name {
			reason, _, _ := strings.Cut(w.Reason, "; no ")
			clauses = addNames(clauses, fmt.Sprintf("%s %s (see the warning)", w.Subject, reason))
		}
	}
	return clauses
}

// programVerdict words the counts of one program.
type programVerdict struct {
	*Program
	*Counts
	// ofProgram is " of NAME" if the application has several programs, and otherwise "".
	ofProgram string
	// replay is set if the verdict is that of a replay, and not of a search.
	replay bool
}

// twinsSentence returns the sentence for a passed check of nondeterminism, with the sources that were read.
func (v programVerdict) twinsSentence() string {
	var read []string
	for _, group := range []struct {
		name    string
		sources []hooks.Source
	}{
		{"map order", []hooks.Source{hooks.MapOrder}},
		{"the order of a select", []hooks.Source{hooks.Select}},
		{"the order of goroutines", []hooks.Source{hooks.Goroutines}},
		{"random numbers", []hooks.Source{hooks.Random, hooks.HashSeed}},
		{"the clock", []hooks.Source{hooks.Clock, hooks.Timer, hooks.Zone}},
	} {
		var n uint64
		for _, source := range group.sources {
			n = max(n, v.sequencesReading[source])
		}
		if n > 0 {
			read = append(read, display.Count(n, "")+" read "+group.name)
		}
	}

	sequences := display.Count(v.sequences, "sequence")
	if read == nil {
		return fmt.Sprintf("The updates%s read no order, no random numbers and no clock in %s", v.ofProgram, sequences)
	}
	if last := len(read) - 1; last > 1 {
		read = []string{strings.Join(read[:last], ", "), read[last]}
	}
	return fmt.Sprintf("Twins%s agreed in %s, of which %s", v.ofProgram, sequences, strings.Join(read, " and "))
}

// restoresSentence returns the sentence for a passed check of snapshots.
func (v programVerdict) restoresSentence() string {
	text := fmt.Sprintf("Snapshots%s were restored into %s and %s, and %s agreed afterwards", v.ofProgram,
		display.Count(v.restores, "new instance"), display.Count(v.laggingRestores, "lagging one"),
		display.Count(v.callsAfterRestore, "call"))
	if v.overlaps > 0 {
		text += fmt.Sprintf(", as did %s with commands between Snapshot and Persist",
			display.Count(v.overlaps, "replica"))
	}
	return text
}

// whyNoTwins returns the reason why the check of nondeterminism cannot count as a pass, or "" if it can.
func (v programVerdict) whyNoTwins() string {
	const flag = "--fail-on " + string(sequence.ProblemNondeterminism)
	switch {
	case len(v.Hidden) > 0:
		return fmt.Sprintf("%s cannot vary %s with the version of Go that built %s", flag,
			strings.Join(v.Hidden, ", "), v.Name)
	case v.unreadable != "":
		return fmt.Sprintf("%s compared only the replies of %s: %s", flag, v.Name, v.unreadable)
	case v.sequences == 0 && (!v.replay || v.tooSlow > 0):
		return fmt.Sprintf("%s judged nothing: no sequence with an update of %s ran on twins", flag, v.Name)
	}
	return ""
}

// whyNoRestores returns the reason why the check of snapshots cannot count as a pass, or "" if it can.
func (v programVerdict) whyNoRestores() string {
	const flag = "--fail-on " + string(sequence.ProblemSnapshots)
	switch {
	case len(v.Hidden) > 0:
		return fmt.Sprintf("%s cannot hold %s equal with the version of Go that built %s", flag,
			strings.Join(v.Hidden, ", "), v.Name)
	case v.isFSM && v.unreadable != "":
		return fmt.Sprintf("%s compared only the replies of %s: %s", flag, v.Name, v.unreadable)
	case v.replay && v.tooSlow == 0:
	case v.restores == 0, v.unset != nil && !v.retention.changed && !v.retention.kept:
		return fmt.Sprintf("%s judged nothing: no snapshot of %s was restored after an update", flag, v.Name)
	case v.callsAfterRestore == 0:
		return fmt.Sprintf("%s judged nothing: no call of %s ran after a Restore", flag, v.Name)
	case !v.replay: // one sequence may well change nothing but a cache
		return v.whyNotRetained()
	}
	return ""
}

// gaps returns clauses about what was not compared.
func (v programVerdict) gaps() (clauses []string) {
	for _, field := range v.unset {
		clauses = append(clauses, metadata.UnsetCaveat(field))
	}

	// Parts of the state that were left out.
	if len(v.Local) > 0 {
		var names []string
		for _, f := range v.Local {
			name := strings.TrimPrefix(f.Type+"."+f.Name, ".")
			if f.Package != v.Own[len(v.Own)-1] {
				name = path.Base(f.Package) + "." + name
			}
			names = append(names, name)
		}
		clauses = append(clauses, "//lockstep:local excused "+strings.Join(names, ", "))
	}
	if len(v.guesses) > 0 {
		clauses = append(clauses,
			"differences"+v.ofProgram+" were guessed to be layout, not data: "+joinNames(v.guesses))
	}
	if len(v.telemetry) > 0 {
		clauses = append(clauses, "the insides of "+joinNames(v.telemetry)+" counted as local")
	}
	if len(v.skipped) > 0 {
		parts := strings.Join(abbreviated(v.skipped), "; ")
		clauses = append(clauses, "a part of the state"+v.ofProgram+" was not compared ("+parts+")")
	}

	// Replies and times that were not compared exactly.
	if len(v.unstable) > 0 {
		clauses = append(clauses, fmt.Sprintf("some replies of %s were not judged, since they depend on map order "+
			"(see --fail-on %s)", joinNames(v.unstable), sequence.ProblemNondeterminism))
	}
	if len(v.unordered) > 0 {
		clauses = append(clauses, "another order in "+joinNames(v.unordered)+" was guessed to come from local fields")
	}
	if len(v.private) > 0 {
		clauses = append(clauses, "private fields in replies of "+joinNames(v.private)+" differed after Restore")
	}
	if len(v.otherOffsets) > 0 {
		clauses = append(clauses, "after Restore, times in replies of "+joinNames(v.otherOffsets)+
			" have the host's offset")
	}
	if len(v.localTimes) > 0 {
		clauses = append(clauses,
			"times"+v.ofProgram+" in time.Local have each host's offset, and only their instants were "+
				"compared (call UTC if they are encoded): "+joinNames(slices.Sorted(slices.Values(v.localTimes))))
	}

	// Trials and runs that were incomplete.
	if v.live {
		clauses = append(clauses,
			"snapshots"+v.ofProgram+" hold commands that Raft applies again after Restore, and Persist "+
				"was not checked for data races")
	}
	if v.blocksApply {
		clauses = append(clauses,
			"an open snapshot"+v.ofProgram+" blocks Apply, so not all commands ran before Persist")
	} else if v.isFSM && v.overlaps == 0 && v.restores > 0 && !v.replay {
		clauses = append(clauses, "no command"+v.ofProgram+" ran between Snapshot and Persist")
	}
	if v.refusedWhenNew {
		clauses = append(clauses, v.Name+".Snapshot fails before the first change, which is allowed")
	}
	if v.refusedAfterInvalidEntry {
		clauses = append(clauses, v.Name+".Snapshot fails after an invalid entry, which is allowed")
	}
	if v.tooSlow > 0 {
		runs := display.Count(v.tooSlow, "run") + v.ofProgram
		clauses = append(clauses, runs+" ended early at a slow call, a large snapshot or the end of the clock")
	}
	return clauses
}

package fsmcmd

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmbuild"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Outcome accumulates everything that one command learns about a machine: the sum of the judge's results, of which
// there may be several, and facts about the build and the corpus. Report converts it to a runner.Result.
type Outcome struct {
	fsmcheck.Result
	// Name is the name of the --module.
	Name string
	// Describe is as in fsmprogram.Program.
	Describe func(data []byte) string

	Seed        uint64
	Jobs        int
	Interrupted bool
	// Corpus counts the logs in the corpus folder at the end. In a native run, it counts the files that were judged.
	Corpus      int
	CorpusFiles runner.CorpusFiles
	// UnitTests describes the recording of the unit tests, and is nil without one.
	UnitTests []runner.UnitTests
	// LogNote is a sentence about the machine's own output, or "".
	LogNote string

	// notes are lines for the user, each beginning with "note: " or "warning: ".
	notes []string
	// unlabeledNotes has the same lines without those labels.
	unlabeledNotes []string

	// sources, noGenerator and accepted are copied from fsmbuild.Built.
	sources     []gobuild.File
	noGenerator string
	accepted    *accept.Set

	// foundAfter has the time at which the search has found each violation, in seconds, by Violation.Key.
	foundAfter map[string]float64
	isReplay   bool
	// replays has an element for each replayed file that has failed or passed.
	replays []runner.Replay
	// usesLockstepFSM is set if a test's lockstepFSM has created the machine.
	usesLockstepFSM bool
	// keptGoing is set with --keep-going.
	keptGoing bool
	// replayFileOf has the file in which a replay has found each violation.
	replayFileOf map[*fsmcheck.Violation]string
}

// addCorpus records how many files of the corpus folder were read, and why the others were skipped.
func (o *Outcome) addCorpus(read int, skipped []error) {
	o.Corpus = read
	o.CorpusFiles = runner.CorpusFiles{Total: read + len(skipped), NotRunnable: len(skipped)}
	if len(skipped) > 0 {
		o.Caveats = append(o.Caveats,
			fmt.Sprintf("%d of %d files of the corpus could not be run", len(skipped), o.CorpusFiles.Total))
		o.warn(fmt.Sprintf("skipped %v", skipped[0]))
	}
}

// addBuild records what the build has guessed or left out. A warning may mean that less was judged, so a caveat counts
// the warnings: JUnit and a merge of shards show only the verdict.
func (o *Outcome) addBuild(b *fsmbuild.Built) {
	o.Describe = b.Program.Describe
	o.accepted = b.Accepted
	o.sources = b.Sources
	o.noGenerator = b.NoGenerator
	o.Caveats = append(o.Caveats, b.Caveats...)
	if len(b.Warnings) > 0 {
		o.Caveats = append(o.Caveats, "the build gave "+display.Count(uint64(len(b.Warnings)), "warning"))
	}
	for _, warning := range b.Warnings {
		o.warn(warning)
	}
}

func (o *Outcome) warn(text string) {
	o.notes = append(o.notes, "warning: "+text)
	o.unlabeledNotes = append(o.unlabeledNotes, text)
}

// add adds one result of the judge to the sum.
func (o *Outcome) add(r *fsmcheck.Result) {
	o.Machine = cmp.Or(o.Machine, r.Machine)
	o.Violations = addDistinct(o.Violations, r.Violations)
	o.Warnings = addDistinct(o.Warnings, r.Warnings)
	o.Undecided = ordered.Add(o.Undecided, r.Undecided...)
	o.Caveats = ordered.Add(o.Caveats, r.Caveats...)
	o.MinorCaveats = ordered.Add(o.MinorCaveats, r.MinorCaveats...)
	o.Properties = ordered.Add(o.Properties, r.Properties...)
	o.HasOnlyOldLogs = o.HasOnlyOldLogs || r.HasOnlyOldLogs
	o.NotGenerated = cmp.Or(o.NotGenerated, r.NotGenerated)
	o.Reached = r.Reached // it is shown only for a search, which has one result
	o.unlabeledNotes = ordered.Add(o.unlabeledNotes, r.Notes...)
	for _, note := range r.Notes {
		o.notes = ordered.Add(o.notes, "note: "+note)
	}

	for _, kind := range r.Kinds {
		i := slices.IndexFunc(o.Kinds, func(k fsmcheck.Kind) bool { return k.Name == kind.Name })
		if i < 0 {
			o.Kinds = append(o.Kinds, kind)
			continue
		}
		o.Kinds[i].Applied += kind.Applied
		o.Kinds[i].Succeeded += kind.Succeeded
	}

	o.Stats.Judged += r.Stats.Judged
	o.Stats.Lost += r.Stats.Lost
	o.Stats.Entries += r.Stats.Entries
	o.Stats.Succeeded += r.Stats.Succeeded
	o.Stats.Walked += r.Stats.Walked
	o.Stats.Kills += r.Stats.Kills
	o.Stats.FailedWrites += r.Stats.FailedWrites
	o.Stats.Raced += r.Stats.Raced
	o.Stats.Elapsed += r.Stats.Elapsed
}

// addReplay adds r, the result of replaying logs together. The name of each log is the path of its file.
func (o *Outcome) addReplay(logs []fsmlog.Log, r *fsmcheck.Result, interrupted bool) {
	if !o.isReplay {
		o.isReplay = true
		o.replayFileOf = map[*fsmcheck.Violation]string{}
	}

	for _, log := range logs {
		failed := false
		for _, v := range r.Violations {
			if len(logs) == 1 || v.Log.Name == log.Name {
				o.replayFileOf[v] = log.Name
				failed = true
			}
		}

		// A log has passed only if the whole group has. If another log has failed, this one may have the same defect,
		// which the judge reports only once.
		groupPassed := len(r.Violations) == 0 && len(r.Undecided) == 0 && !interrupted
		if failed || groupPassed {
			o.replays = append(o.replays, runner.Replay{File: log.Name, Steps: countCommands(log), Failed: failed,
				Events: []runner.Event{}, GoLines: entryLines(log)})
		}
	}

	// The violations bypass add, which would drop duplicates: two files with the same defect have both failed.
	rest := *r
	rest.Violations = nil
	o.Violations = append(o.Violations, r.Violations...)
	if len(logs) == 1 {
		rest.Undecided = nil
		for _, reason := range r.Undecided {
			rest.Undecided = append(rest.Undecided, display.Shortened(logs[0].Name)+": "+reason)
		}
	}
	o.add(&rest)
}

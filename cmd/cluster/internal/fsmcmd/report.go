package fsmcmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/campaign"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file converts an Outcome of the native judge to a runner.Result, the type in which a module's search reports. So
// the same code prints and saves both.

// Report returns the outcome as a runner.Result, with its verdict.
func (o *Outcome) Report() *runner.Result {
	r := &runner.Result{WithoutModule: true, Seed: o.Seed, Jobs: o.Jobs, Interrupted: o.Interrupted,
		Steps: o.Stats.Entries, Seconds: o.Stats.Elapsed.Seconds(), Replays: o.replays,
		Violations: o.failures(o.Violations), Warnings: o.failures(o.Warnings),
		Canisters: []runner.CanisterResult{o.canisterResult()}, Faults: o.faults(), Raced: o.Stats.Raced,
		Corpus: o.Corpus, CorpusFiles: o.CorpusFiles, UnitTests: o.UnitTests, Accepted: []*accept.Set{o.accepted},
		UsesLockstepFSM: o.usesLockstepFSM, KeptGoing: o.keptGoing}
	if o.usesLockstepFSM && !o.isReplay {
		o.addDepth(r)
	}

	// If r has Terms, the output advises how to state a property. That is no help while nothing was judged.
	if o.Stats.Judged > 0 || len(o.Violations) > 0 {
		r.Terms = goterms.Terms{o.Name: {}}
	}

	// A pass has its caveats in the summary. With any other verdict they become notes.
	var remarks []string
	switch undecided := o.whyUndecided(); {
	case len(r.Violations) > 0:
		r.ConcludeViolation(r.Violations[0])
		remarks = slices.Concat(undecided, o.Caveats)
	case len(undecided) > 0:
		r.Conclude(verdict.Undecided, runner.Clauses(runner.Reason, undecided...))
		remarks = o.Caveats
	default:
		r.Conclude(verdict.Held, o.heldSummary())
	}

	notes := slices.Clone(o.notes)
	for _, clause := range remarks {
		notes = append(notes, "note: "+clause)
	}

	if r.HasFullCounts() && !o.isReplay {
		notes = append(notes, o.kindNotes()...)
	}
	if o.LogNote != "" && (r.Verdict != verdict.Held || len(r.Warnings) > 0) {
		notes = append(notes, o.LogNote)
	}

	r.Notes = escaped(notes)
	return r
}

// addDepth adds to r how deep a search has gone: the entries of its walks, its coverage, and why it generated nothing.
func (o *Outcome) addDepth(r *runner.Result) {
	r.Walked = o.Stats.Walked
	r.NotGenerated = display.OneLine(cmp.Or(o.noGenerator, o.NotGenerated))
	if o.Stats.Entries > 0 {
		r.Canisters[0].SetCoverage(o.sources, maps.Collect(slices.All(o.Reached)))
	}
}

// whyUndecided returns the reasons why the outcome is not a pass. It may return some for an outcome with violations
// too.
func (o *Outcome) whyUndecided() []string {
	switch {
	case len(o.Violations) > 0:
	case o.Interrupted:
		return []string{"interrupted after " + display.Count(o.Stats.Entries, "step") + " without a violation"}
	case len(o.Undecided) == 0 && o.Stats.Entries == 0:
		return []string{"no entry was judged"}
	}
	return o.Undecided
}

// heldSummary returns the summary of a pass. It begins like the summary of a module's search, which scripts match.
func (o *Outcome) heldSummary() runner.Summary {
	passed := "no check failed"
	if len(o.Properties) > 0 {
		passed = display.Count(uint64(len(o.Properties)), "property") + " held"
	}
	work := display.Count(o.Stats.Entries, "step")
	if o.isReplay {
		work = display.Count(uint64(len(o.replays)), "replayed sequence")
	}

	s := runner.Say("%s in %s", passed, work).And(runner.Clauses(runner.Caveat, o.Caveats...))
	return s.Then("%s ran natively, on %s", cmp.Or(o.Machine, o.Name), o.workSummary())
}

// workSummary returns a phrase that counts the judged logs and their faults and races, such as "12 logs, with 3 failed
// writes".
func (o *Outcome) workSummary() string {
	s := o.Stats
	var tried []string
	if s.Kills > 0 {
		tried = append(tried, display.Count(uint64(s.Kills), "kill")+" (power loss was not tried)")
	}
	if s.FailedWrites > 0 {
		tried = append(tried, display.Count(uint64(s.FailedWrites), "failed write"))
	}
	if s.Raced > 0 {
		tried = append(tried, display.Count(uint64(s.Raced), "log")+" under the race detector")
	}

	text := display.Count(uint64(s.Judged), "log")
	if tried != nil {
		text += ", with " + strings.Join(tried, " and ")
	}
	return text
}

// faults counts the faults that were injected at least once.
func (o *Outcome) faults() map[sequence.Fault]uint64 {
	counts := map[sequence.Fault]uint64{sequence.FaultCrashes: uint64(o.Stats.Kills),
		sequence.FaultDiskErrors: uint64(o.Stats.FailedWrites)}
	maps.DeleteFunc(counts, func(_ sequence.Fault, n uint64) bool { return n == 0 })
	return counts
}

// kindNotes returns warnings that name the kinds of command that had no entry, and those that never succeeded.
func (o *Outcome) kindNotes() (notes []string) {
	var lacking, failing []string
	for _, k := range o.Kinds {
		if k.Applied == 0 {
			lacking = append(lacking, k.Name)
		} else if k.Succeeded == 0 {
			failing = append(failing, fmt.Sprintf("%s (%s)", k.Name, display.Count(k.Applied, "entry")))
		}
	}

	if lacking != nil {
		notes = append(notes, fmt.Sprintf("warning: no entries of %d of %s of command: %s. If a longer search "+
			"generates none, apply them in a test, or record a command after --", len(lacking),
			display.Count(uint64(len(o.Kinds)), "kind"), strings.Join(lacking, ", ")))
	}
	if failing != nil {
		notes = append(notes, "warning: never succeeded: "+strings.Join(failing, ", "))
	}
	return notes
}

// canisterResult returns the counts of calls, for which the machine is a program whose only method is Apply.
func (o *Outcome) canisterResult() runner.CanisterResult {
	apply := runner.NamedCounts{Name: metadata.ApplyExport,
		Calls: o.Stats.Entries, Succeeded: o.Stats.Succeeded}
	for _, k := range o.Kinds {
		apply.Commands = append(apply.Commands, runner.NamedCounts{Name: display.OneLine(k.Name),
			Calls: k.Applied, Succeeded: k.Succeeded})
	}

	// The judge does not count the calls of a property, but each judged log has at least one.
	logs := runner.Counts{Calls: uint64(o.Stats.Judged), Succeeded: uint64(o.Stats.Judged)}
	properties := []runner.NamedCounts{}
	for _, name := range o.Properties {
		properties = append(properties, runner.NamedCounts{Name: name, Counts: logs})
	}
	return runner.CanisterResult{Name: o.Name, Methods: []runner.NamedCounts{apply}, Properties: properties}
}

func (o *Outcome) failures(list []*fsmcheck.Violation) []*runner.Failure {
	failures := []*runner.Failure{}
	for _, v := range list {
		failures = append(failures, o.failure(v))
	}
	return failures
}

// failure converts a violation or a warning of the judge, and formats the log file that repeats it.
func (o *Outcome) failure(v *fsmcheck.Violation) *runner.Failure {
	// The saved file drops the marks of generated entries, so a replay treats them as given. An upgrade difference
	// keeps them, since its classification depends on them.
	log := v.Log
	if !v.IsUpgradeDifference {
		log = withoutGeneratedMarks(log)
	}

	subject, reason, _ := strings.Cut(display.OneLine(v.Headline), " ")
	f := &runner.Failure{Problem: sequence.Problem(v.Problem), Canister: o.Name, Key: display.OneLine(v.Key),
		Subject: subject, Reason: reason, Steps: countCommands(v.Log), ShrunkFrom: v.ShrunkFrom, Confirmed: true,
		FoundAfter: o.foundAfter[v.Key], Native: o.UnitTests != nil, Lines: entryLines(log), File: o.replayFileOf[v]}
	f.Story = storyOf(v)
	f.Findings = v.Findings
	f.Generated = v.Generated
	f.Cause = causeOf(v)
	f.CrossesVersions = crossesVersions(v.Problem)
	f.IsUpgradeDifference = v.IsUpgradeDifference

	// Name is the suggested name of the saved file.
	f.Name = string(v.Problem)
	if diff := v.Field; diff != nil {
		f.Name = "field"
		f.Field = &runner.Field{Name: diff.Name, Path: display.OneLine(diff.Path), Before: display.OneLine(diff.Before),
			After: display.OneLine(diff.After), OtherPaths: escaped(diff.OtherPaths), Suspected: diff.Suspected}
	}
	if sequence.IsPlainName(o.Name) {
		f.Name = strings.TrimLeft(o.Name+"-"+f.Name, "-")
	}

	// A replay must judge the file by the rule that has found the violation. The problem "traps" in a file makes any
	// panic a violation, so it is left out if this panic is a violation even without --fail-on.
	file := logfile.File{Log: log}
	file.Problem = v.Problem
	if v.Problem == fsmlog.Traps && !v.NeedsFailOn {
		file.Problem = ""
	}
	if v.NeedsFailOn && v.Problem == fsmlog.Races {
		file.FailOn = v.Problem
	}
	if v.IsUpgradeDifference {
		file.FailOn = fsmlog.UpgradeDifferences
	}
	f.Text = file.Format(f.Sentence(), o.Describe)
	return f
}

// causeOf returns the runner.Failure.Cause of v.
func causeOf(v *fsmcheck.Violation) string {
	if v.Problem != fsmlog.Traps {
		return v.Line
	}
	return strings.Join(v.Frames, " ")
}

// shownCommands is the number of commands that a story shows at each of its ends.
const shownCommands = 20

// storyOf returns the story of v: its steps, with its differences below the last one. It leaves out the commands in the
// middle of a long log, but no call of Snapshot or Restore, which have the number 0.
func storyOf(v *fsmcheck.Violation) *story.Story {
	var steps []story.Step
	for i, step := range v.Steps {
		if step.Number == 0 || i < shownCommands || i >= len(v.Steps)-shownCommands {
			steps = append(steps, story.Step{Number: step.Number, Text: display.OneLine(step.Text), Untimed: true})
			continue
		}
		if steps[len(steps)-1].Omitted == 0 {
			steps = append(steps, story.Step{})
		}
		steps[len(steps)-1].Omitted++
	}

	if steps == nil {
		steps = []story.Step{{Text: "lockstepFSM(t)", Untimed: true}}
	}
	steps[len(steps)-1].Changes = escaped(v.Differences)
	return &story.Story{Steps: steps, Notes: escaped(v.Advice)}
}

// escaped returns each text as one line, with its control codes escaped.
func escaped(texts []string) (lines []string) {
	for _, text := range texts {
		lines = append(lines, display.OneLine(text))
	}
	return lines
}

func entryLines(log fsmlog.Log) []string {
	lines := []string{}
	for _, e := range log.Entries {
		lines = append(lines, logfile.EntryLine(e))
	}
	return lines
}

func countCommands(log fsmlog.Log) (n int) {
	for _, e := range log.Entries {
		if !e.IsConfiguration {
			n++
		}
	}
	return n
}

// AddToShard adds the parts of a native result that the merged verdict of a campaign needs to a shard's summary: the
// kinds of command, the faults, the coverage and the caveats.
func AddToShard(s *campaign.Summary, r *runner.Result) {
	for _, kind := range r.Canisters[0].Methods[0].Commands {
		name := history.MarkName(r.Canisters[0].Name + "." + metadata.ApplyExport + " with " + kind.Name)
		s.Reachable = append(s.Reachable, name)
		s.Marks[name] += kind.Succeeded
	}

	for fault, n := range r.Faults {
		s.Struck[string(fault)] = n
	}
	s.Blocks = r.Canisters[0].Blocks
	s.NotGenerated = r.NotGenerated

	s.Notice = ""
	if r.Verdict == verdict.Held {
		s.Notice = fmt.Sprintf("In shard %s, %s.", s.Shard, r.Summary)
	} else if notice := r.NativeRunNotice(); notice != "" {
		s.Notice = fmt.Sprintf("In shard %s, %s.", s.Shard, notice)
	}
}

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

// Report returns the outcome as the result of any other search.
func (o *Outcome) Report() *runner.Result {
	r := &runner.Result{WithoutModule: true, Seed: o.Seed, Jobs: o.Jobs, Interrupted: o.Interrupted,
		Steps: o.Stats.Entries, Seconds: o.Stats.Elapsed.Seconds(), Replays: o.replays,
		Violations: o.failures(o.Violations), Warnings: o.failures(o.Warnings),
		Canisters: []runner.CanisterResult{o.counts()}, Faults: o.faults(), Raced: o.Stats.Raced,
		Corpus: o.Corpus, CorpusFiles: o.CorpusFiles, UnitTests: o.UnitTests, Accepted: []*accept.Set{o.accepted},
		IsOfTest: o.isOfTest, KeptGoing: o.keptGoing}
	if o.isOfTest && !o.isReplay {
		o.addDepth(r)
	}

	// With terms, the output says how to state a property. That is no help while nothing is judged.
	if o.Stats.Judged > 0 || len(o.Violations) > 0 {
		r.Terms = goterms.Terms{o.Name: {}}
	}

	// Only a pass has its caveats in the summary.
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

// addDepth adds to r what a search has generated and reached.
func (o *Outcome) addDepth(r *runner.Result) {
	r.Walked = o.Stats.Walked
	r.NotGenerated = display.OneLine(cmp.Or(o.noGenerator, o.NotGenerated))
	if o.Stats.Entries > 0 {
		r.Canisters[0].SetCoverage(o.sources, maps.Collect(slices.All(o.Reached)))
	}
}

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

// heldSummary begins like the summary of a module, which scripts match.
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
	return s.Then("%s ran natively, on %s", cmp.Or(o.Machine, o.Name), o.work())
}

// work counts the judged logs, and the faults and races that were tried with them.
func (o *Outcome) work() string {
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

// kindNotes names all kinds of command that lack entries, and all that never succeeded.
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

// counts describes the machine as a program whose only method is Apply.
func (o *Outcome) counts() runner.CanisterResult {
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

func (o *Outcome) failure(v *fsmcheck.Violation) *runner.Failure {
	// The entries of a saved violation count as recorded, unless its name depends on them.
	log := v.Log
	if !v.IsUpgradeDifference {
		log = withoutMarks(log)
	}

	subject, reason, _ := strings.Cut(display.OneLine(v.Headline), " ")
	f := &runner.Failure{Problem: sequence.Problem(v.Problem), Canister: o.Name, Key: display.OneLine(v.Key),
		Subject: subject, Reason: reason, Steps: countCommands(v.Log), ShrunkFrom: v.ShrunkFrom, Confirmed: true,
		FoundAfter: o.foundAfter[v.Key], Native: o.UnitTests != nil, Lines: entryLines(log), File: o.replayed[v]}
	f.Story = storyOf(v)
	f.Findings = v.Findings
	f.Generated = v.Generated
	f.Cause = causeOf(v)
	f.CrossesVersions = crossesVersions(v.Problem)
	f.IsUpgradeDifference = v.IsUpgradeDifference

	f.Name = string(v.Problem)
	if row := v.Field; row != nil {
		f.Name = "field"
		f.Field = &runner.Field{Name: row.Name, Path: display.OneLine(row.Path), Before: display.OneLine(row.Before),
			After: display.OneLine(row.After), OtherPaths: escaped(row.OtherPaths), Suspected: row.Suspected}
	}
	if sequence.IsPlainName(o.Name) {
		f.Name = strings.TrimLeft(o.Name+"-"+f.Name, "-")
	}

	// In a file, traps makes any panic a violation. A replay must judge this one by the rule that has found it.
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

// storyOf returns the steps of v, with its differences below the last one. It leaves out the commands in the middle of
// a long log, but no call of Snapshot or Restore.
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

// AddToShard adds to a shard's summary what the merged verdict must not lose: kinds, faults, coverage and caveats.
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

package fsmcheck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/check"
	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file words a confirmed finding for the user, as a Violation: a headline, the story (the calls that lead to the
// defect), the values that differ, and advice. A finding comes from a check, which compares a base run with another run
// that differs in one respect.

// shownDifferences limits the lines that show differing values.
const shownDifferences = 5

// narrator words the findings of a runner.
type narrator struct{ *runner }

// describe returns the report of a finding.
func (nr narrator) describe(f *finding) *Violation {
	v := &Violation{Problem: f.problem(), Key: f.key().String(), Headline: nr.headline(f), Line: f.check.Site.Line,
		Steps: nr.steps(f), Advice: nr.advice(f), Log: fsmlog.FromScript(f.script, nr.job.clock),
		ShrunkFrom: f.shrunkFrom}
	v.Advice = slices.Concat(nr.serverAdvice(f), v.Advice, f.denials().advice(f.failure))
	v.Log.Name = nr.job.name
	v.NeedsFailOn = f.isPanicOfEntry() && nr.options.FailOnPanics
	if p := f.check.Plan; p != nil {
		v.Log.Fault = &p.Fault
		v.NeedsFailOn = false
	}
	v.Generated = generatedNumbers(f.script, nr.inputs.IsGeneratedAt)

	all := append([]*finding{f}, f.related...)
	v.Differences = nr.differenceLines(all)
	if isViolation(f) {
		v.Differences = nr.causesAndEffects(f.likelyCauses(), all)
	}

	for _, one := range all {
		v.Findings = ordered.Add(v.Findings, markIfHidesDatabase(one.acceptName(), &nr.survey, one.differences...))
	}
	if f.failure.Is(session.ChangedResult) {
		v.Differences = []string{nr.withoutFolder(changeText(f.failure.Response.Changed))}
	}
	if f.failure.Is(session.Hazard) {
		v.Differences = []string{nr.withoutFolder(f.failure.Text)}
	}
	if f.failure.Is(session.Panic) {
		v.Frames = strings.Split(f.failure.Response.Stack, ", ")
	}
	return v
}

// describeFieldDiff returns the report of a field that differs only in memory. It leaves out the other findings of the
// same runs, since each field has its own row in the table of fields.
func (nr narrator) describeFieldDiff(f finding) *Violation {
	f.related = nil
	v := nr.describe(&f)
	v.Key = "field " + f.field.name

	d := f.differences[0]
	before, after := d.Sides()
	v.Field = &Field{Name: f.field.name, Path: nr.withoutFolder(PathText(d.Path)), Before: nr.withoutFolder(before),
		After: nr.withoutFolder(after)}
	return v
}

// differenceLines returns lines that show the differences of the findings. Each finding gets a line before any gets its
// second.
func (nr narrator) differenceLines(all []*finding) (lines []string) {
	for n := range shownDifferences {
		for _, f := range all {
			if n < len(f.differences) && len(lines) < shownDifferences {
				lines = append(lines, nr.differenceText(f, f.differences[n]))
			}
		}
	}
	return lines
}

// causesAndEffects returns the lines for the differences in memory that came before a violation, and then for the
// violation's own differences. A snapshot that only repeats a cause gets one short line.
func (nr narrator) causesAndEffects(causes, effects []*finding) []string {
	others := slices.DeleteFunc(slices.Clone(effects), func(f *finding) bool {
		return f.where == inRestoredState &&
			slices.ContainsFunc(causes, func(g *finding) bool { return g.area == f.area })
	})

	lines := nr.differenceLines(causes)
	if len(others) < len(effects) {
		lines = append(lines, "the next snapshots differ there too")
	}
	return append(lines, nr.differenceLines(others)...)
}

// problem returns the class of f, as --fail-on and the JSON output name it.
func (f *finding) problem() fsmlog.Problem {
	switch {
	case f.check.Has(policy.AfterKill):
		return fsmlog.Crashes
	case f.check.Has(policy.AfterFailedWrite):
		return fsmlog.DiskErrors
	case f.check.Other != nil && f.check.Stage == check.Snapshots:
		return fsmlog.Snapshots
	case f.check.Other != nil:
		return fsmlog.Nondeterminism
	case f.failure.Op == protocol.Invariants:
		return fsmlog.Invariant
	case f.failure.Op == protocol.AtRest:
		return fsmlog.AtRest
	case f.failure.IsAtEntry() && f.failure.Is(session.Panic, session.Hang):
		return fsmlog.Traps
	case f.failure.IsAtEntry(), f.failure.Is(session.ChangedEntry):
		return fsmlog.Nondeterminism
	}
	return fsmlog.Snapshots
}

func (nr narrator) headline(f *finding) string {
	if f.failure.Is(session.Hazard) {
		return f.failure.Method + " " + f.check.Headline
	}
	if f.failure.Is(session.ChangedResult) {
		return "the result of " + f.failure.Method + " shares memory with the state, and a later entry changes it"
	}
	if f.failure != nil {
		text := f.faultClause() + nr.failureText(f.failure)
		if f.check.Site.Source != 0 {
			return f.check.Headline + ": in the twin, " + text
		}
		if f.failure.Is(session.Hang) && f.other.dropsSnapshots() {
			text += ", after a snapshot that failed or was released without Persist"
		}
		return text
	}

	const shown = 3
	text := f.faultClause() + f.check.Headline + ", in " + firstOf(f.areas(), shown, ", ")

	var earlier []string
	for _, g := range f.likelyCauses() {
		if isViolation(f) && !slices.Contains(f.areas(), g.area) {
			earlier = ordered.Add(earlier, g.area)
		}
	}
	if earlier != nil {
		text += ", and before that in " + listOf(earlier)
	}
	return text
}

func (nr narrator) failureText(f *session.Failure) string {
	return fmt.Sprintf("%s failed: %s%s", f.Method, display.Shortened(nr.withoutFolder(f.Text)), atClause(f))
}

// noResponseText describes a crash or a hang, as the reason for abandoning a log.
func noResponseText(f *session.Failure) string { return fmt.Sprintf("%v %v", f.Op, f.Err) }

func atClause(f *session.Failure) string {
	if f.Response.Stack == "" {
		return ""
	}
	return ", at " + f.Response.Stack
}

func deniedClause(action string) string {
	if action == "" {
		return ""
	}
	return ", after the sandbox did not let it " + action
}

// changeText describes a result of a method that a later entry has changed.
func changeText(c *protocol.ChangedResult) string {
	place := "the result"
	if c.Path != "" {
		place = PathText(c.Path) + " in the result"
	}
	return fmt.Sprintf("%s: %s when %s returned, %s after this step", place, c.Before, c.Method, c.After)
}

// withoutFolder replaces the name of the machine's folder, which means nothing after the search.
func (nr narrator) withoutFolder(text string) string {
	return strings.ReplaceAll(text, nr.host.Folder, "FOLDER")
}

func (nr narrator) differenceText(f *finding, d image.Difference) string {
	place := PathText(d.Path)
	switch f.where {
	case inReplies:
		place = replyPlace(f.script, f.replyAt, d.Path)
	case inRestoredState:
		if f.check.Plan != nil { // its story may have another Restore, or none
			place += ", in a snapshot at the end"
		} else {
			place += ", restored from the last snapshot"
		}
	}
	if f.isAccepted {
		place += ", accepted in memory"
	}

	before, after := d.Sides()
	return nr.withoutFolder(fmt.Sprintf("%s: %s %s, %s %s", place, before, f.check.Sides[0], after, f.check.Sides[1]))
}

// replyPlace names a path in the reply to the entry at a position.
func replyPlace(s script, at int, path string) string {
	place := fmt.Sprintf("the reply to step %d", s.UpTo(at+1).Commands())
	if path != "" {
		return PathText(path) + " in " + place
	}
	return place
}

// commandText returns the call for a command. reply may be nil.
func (nr narrator) commandText(e entry, reply *image.Image) string {
	text := fmt.Sprintf("%v(%s)", session.Apply{Entries: []entry{e}}.Method(nr.machine), nr.entryText(e))
	if reply != nil {
		text += " → " + nr.withoutFolder(reply.String())
	}
	return text
}

// steps returns the story of f: the operations of its other run, with the replies of its base run.
func (nr narrator) steps(f *finding) []session.Step {
	story := session.Story{Log: f.script.Entries, Command: func(at int) string {
		return nr.commandText(f.script.Entries[at], f.shownReply(at)) + f.otherOutcomeAt(at)
	}}
	story.Interruptions = cmp.Or(f.other, f.base).Interruptions
	if f.base.Bootstrapped {
		story.Add("the cluster's first configuration")
	}
	story.Print(cmp.Or(f.check.Other, f.check.Base).Ops(f.script)...)
	if f.check.Plan != nil && f.failure != nil && f.other.isComplete() && f.other.Final == nil {
		story.Print(session.Snapshot{}) // the last snapshot has failed, which a story otherwise omits
	}
	return story.Steps
}

// otherOutcomeAt returns the text that follows the base run's reply to a command at which only the other run has
// failed, or "". It is also "" for a failed batch, which does not show which of its entries is the cause.
func (f *finding) otherOutcomeAt(at int) string {
	isOfOther := f.failure != nil && f.other != nil && f.failure == f.other.failure
	if !isOfOther || f.failure.At != at || len(f.failure.Entries) > 1 || f.base.Replies[at].Value == nil {
		return ""
	}

	outcome := "a failure"
	if f.failure.Is(session.Panic) {
		outcome = "a panic"
	}
	return fmt.Sprintf(" %s, but %s %s", f.check.Sides[0], outcome, f.check.Sides[1])
}

// shownEntry limits the text of an entry, in bytes.
const shownEntry = 400

// entryText returns an entry as a Go value if its format is known, and else as text.
func (nr narrator) entryText(e entry) (text string) {
	if nr.program.Describe != nil {
		text = nr.program.Describe(e.Data)
	}
	if text == "" && json.Valid(e.Data) {
		text = strings.TrimSpace(string(e.Data))
	}
	if text == "" {
		text = strconv.Quote(string(e.Data))
	}

	text = display.Truncated(text, shownEntry)
	if len(e.Extensions) > 0 {
		text += ", Extensions: " + display.Shortened(strconv.Quote(string(e.Extensions)))
	}
	return text
}

// advice returns the sentences that tell the user how to fix f. For a warning about memory, they offer
// //lockstep:local.
func (nr narrator) advice(f *finding) (advice []string) {
	switch {
	case f.failure != nil && nr.program.UnsetField(&f.failure.Response) != "":
		return []string{metadata.UnsetAdvice(nr.program.UnsetField(&f.failure.Response))}
	case f.isDueToGuess:
		return []string{command.GuessAdvice}
	case f.check.Plan != nil:
		return f.faultAdvice()
	case f.problem() == fsmlog.Traps && f.failure.Is(session.Hang):
		return []string{
			"Every replica would stop at such an entry. An earlier call may have returned with a lock held."}
	case f.problem() == fsmlog.Traps:
		return []string{"Every replica would stop at such an entry, and again at each start. " + f.panicAdvice()}
	case f.failure.Is(session.StartFailed):
		return []string{"The machine starts on an empty folder, but not on its own files. " +
			"If your server removes or recovers files at its start, lockstepFSM must too."}
	case f.failure.Is(session.ChangedEntry):
		return []string{"Raft still owns the entry: a LogCache or a store in memory sends it to followers that lag. " +
			"Copy the bytes before you change them."}
	case f.failure.Is(session.DroppedCloseError):
		return []string{"The file is flushed and synced in its first Close, and raft's own Close then returns nil. " +
			"Return that error, or leave the closing to raft."}
	case f.failure.Is(session.Hang) && f.other.dropsSnapshots():
		return []string{"Raft skips Persist while a change of members is under way, or if it cannot create the file. " +
			"Persist may fail too. Only Release is always called, so unlock there."}
	case f.failure != nil && !f.check.AdvisesFailures:
		return nil
	case f.check == check.ConcurrentPersist && f.where == inMemoryAtCut && f.severity == policy.Warning:
		return []string{"Applying those entries again did no harm, and Persist may hold a lock."}
	}

	advice = []string{f.check.Advice}
	if f.where == inSnapshotBytes && len(f.suspects) == 0 {
		return append(advice, "Memory shows no difference, so the state is in a file or a store that cannot be read.")
	}

	// //lockstep:local would hide the cause of a violation, and all other shapes of a field difference.
	if f.severity >= policy.Deferred || f.other == nil || f.where == inRestoredState {
		return advice
	}

	// Data that are lost only in a start that the server may never make are still state, which other checks must
	// compare.
	if nr.triesBothStarts() && f.check.OtherStart() != nil {
		return advice
	}

	var names []string
	for _, one := range append([]*finding{f}, f.related...) {
		if one.failure != nil || one.where == inReplies {
			continue
		}
		if name := cmp.Or(variableOf(one.differences[0]), one.differences[0].Field); name != "" {
			names = ordered.Add(names, name)
		}
	}
	if len(names) > 0 {
		// Being a cache is no excuse: Restore may have left it stale.
		advice = append(advice, "If it may differ between replicas, and no client can tell, write "+
			nr.placeOfDirectives()+":", "  //lockstep:local "+strings.Join(names, " "))
	}
	return advice
}

// panicAdvice says whether a real server could propose the entry at which Apply has panicked.
func (f *finding) panicAdvice() string {
	if f.script.Entries[f.failure.At].IsConfiguration() {
		return "Raft also gives the machine each change of members, whose Type is LogConfiguration."
	}
	if !f.isOvertaken {
		return "The server may never propose it there."
	}

	place := "as the first entry"
	if n := f.script.UpTo(f.succeedsAfter).Commands(); n > 0 {
		place = fmt.Sprintf("after step %d", n)
	}
	return "It succeeds " + place + ", so other entries can overtake a check before proposing. Return an error."
}

func (nr narrator) placeOfDirectives() string {
	if nr.options.AfterModule {
		return "in a file with //go:build lockstep"
	}
	return "beside lockstepFSM"
}

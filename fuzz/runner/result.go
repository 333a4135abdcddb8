package runner

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsm/appproperty"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	"github.com/lockstep-raft/lockstep/goprogram/gobuild"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/calltext"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// Result describes a finished search or replay.
type Result struct {
	Verdict verdict.Verdict `json:"verdict"`
	// Clauses is the reason for the verdict. Conclude sets it, with Verdict and Summary.
	Clauses Summary `json:"-"`
	// Summary is the joined text of Clauses.
	Summary string `json:"summary"`
	Seed    uint64 `json:"seed,omitempty"`
	// Jobs is the number of workers of a search.
	Jobs        int     `json:"jobs,omitempty"`
	Steps       uint64  `json:"steps"`
	Seconds     float64 `json:"seconds"`
	Interrupted bool    `json:"interrupted,omitempty"`
	// BurstSteps counts the steps of bursts. Steps includes them, unless the search had a limit on its steps.
	BurstSteps uint64 `json:"burst_steps,omitempty"`
	// Walked counts the entries that the walks in the native search of a raft.FSM have tried. Steps does not include
	// them.
	Walked uint64 `json:"walked,omitempty"`
	// NotGenerated says why the native search of a raft.FSM could generate no entry, or is "".
	NotGenerated string `json:"not_generated,omitempty"`

	Violations []*Failure `json:"violations"`
	Warnings   []*Failure `json:"warnings"`
	// Replays has an entry for each replayed file. It is nil for a search.
	Replays []Replay `json:"replays,omitempty"`
	// FSMUpgrades has an entry for each raft.FSM with an old version. Their failures are in Violations and Warnings.
	FSMUpgrades []FSMUpgrade `json:"fsm_upgrades,omitempty"`
	// Notes are sentences about what the search has left out.
	Notes []string `json:"notes,omitempty"`

	Canisters []CanisterResult `json:"canisters"`
	// Faults counts the injected faults by kind.
	Faults map[sequence.Fault]uint64 `json:"faults"`
	// Raced counts the logs of raft.FSMs that ran under the race detector.
	Raced int `json:"raced_logs,omitempty"`
	// CutShort counts the executions that were undone because they were slow.
	CutShort uint64 `json:"cut_short"`
	// Corpus is the number of sequences in the corpus.
	Corpus int `json:"corpus"`
	// Timeline holds samples of the search's progress, oldest first.
	Timeline []Progress `json:"timeline,omitempty"`

	// CorpusFiles is zero unless the search began with files in its corpus folder.
	CorpusFiles CorpusFiles `json:"corpus_files,omitzero"`
	// OwnNotReached counts the user's own files among CorpusFiles.NotReached.
	OwnNotReached int `json:"-"`
	// UnitTests has an entry for each Go package whose tests the search has looked at.
	UnitTests []UnitTests `json:"unit_tests,omitempty"`
	// Recordable names the Go packages whose tests a search would use.
	Recordable []string `json:"-"`

	// Terms holds the names of Go packages' methods in their source, for the text and the page.
	Terms goterms.Terms `json:"-"`
	// WithoutModule is set for a raft.FSM that ran natively. Summary and Notes then say all about its kinds of command.
	WithoutModule bool `json:"-"`
	// KeptGoing is set for a search with --keep-going.
	KeptGoing bool `json:"-"`
	// UsesLockstepFSM is set if a test's lockstepFSM has created the machine. Directives in test files then count.
	UsesLockstepFSM bool `json:"-"`
	// Accepted has the directives //lockstep:accept of each Go package.
	Accepted []*accept.Set `json:"-"`

	// notes remembers the parts of each text in Notes (see NoteWording).
	notes wording.Book
	// leftOut lists the methods of Go packages that no message can call.
	leftOut []string
	// uncalled lists the methods that got no generated calls: those that expect Go values, and an untested Snapshot and
	// Restore.
	uncalled []wording.Text
	// unknownCommands lists the methods for which the type of the commands was not found.
	unknownCommands []wording.Text
	// onlyGiven lists the methods that accepted the user's commands, but no generated command.
	onlyGiven []wording.Text
	// fsmGaps has a caveat for each part of a raft.FSM that was not judged.
	fsmGaps Summary

	// twinSentences holds the sentences of AddTwinSummary.
	twinSentences Summary
	// nativeRunSentences holds the sentences of AddNativeRun.
	nativeRunSentences Summary
	// acceptedSentence holds the sentence of CountAccepted.
	acceptedSentence Summary
	// notices holds the clauses of AddNotice.
	notices []string
	// lacksNativeVerdict is set if a native run has come to no verdict.
	lacksNativeVerdict bool

	// Outline is the advice for a lockstepFSM, if the search has called only the server around a machine. Its lines
	// come from the module, and need escaping.
	Outline string `json:"-"`
}

// CorpusFiles counts the files of a corpus folder, and those that were not judged as a replay judges them.
type CorpusFiles struct {
	Total int `json:"total"`
	// NotRunnable counts the files that do not fit the application, and the user's own files whose replay is undecided.
	NotRunnable int `json:"not_runnable"`
	// NotReached counts the files that a check did not finish within its limit, and generated files whose replay is
	// undecided.
	NotReached int `json:"not_reached"`
}

// RequireCorpus makes a pass undecided if a file of the corpus was not judged, since that file may be the test of a
// fixed bug. It excuses a generated file that the checks did not finish, which may just be too long. It must be called
// after all judges.
func (r *Result) RequireCorpus() {
	switch c := r.CorpusFiles; {
	case r.Verdict != verdict.Held:
	case c.NotRunnable > 0:
		r.Conclude(verdict.Undecided, Say("%d of %d files of the corpus could not be run", c.NotRunnable, c.Total).
			Then("Give the flags that they need, or move them out of the corpus"))
	case r.OwnNotReached > 0:
		r.Conclude(verdict.Undecided, Say("the checks did not finish %d of your own files in the corpus",
			r.OwnNotReached).
			Then("Search for longer"))
	}
}

// Wording returns Summary as a wording.Text, which can be rendered in the terms of a Go package.
func (r *Result) Wording() wording.Text { return r.Clauses.Wording() }

// JSON returns the value that --json prints, in which the methods of a Go package have their names from its source.
// report is the path of the HTML page, or "".
func (r *Result) JSON(report string) any {
	shown := *r
	shown.Canisters = slices.Clone(r.Canisters)
	for i := range shown.Canisters {
		c := &shown.Canisters[i]
		c.Methods, c.Properties = slices.Clone(c.Methods), slices.Clone(c.Properties)
		for _, list := range [][]NamedCounts{c.Methods, c.Properties} {
			for j := range list {
				list[j].Name = r.Terms[c.Name].Method(list[j].Name)
			}
		}
	}

	shown.Violations = withGoLines(r.Violations)
	shown.Warnings = withGoLines(r.Warnings)

	texts := append(wording.Export(&r.notes), r.Wording())
	for _, f := range slices.Concat(r.Violations, r.Warnings) {
		texts = append(texts, f.SubjectWording(), f.reason.Edited(f.Reason))
	}
	return r.Terms.JSON(struct {
		*Result
		Report string `json:"report,omitempty"`
	}{&shown, report}, texts...)
}

// withGoLines returns copies of the failures whose Lines have the calls of Go packages as Go would write them.
func withGoLines(failures []*Failure) []*Failure {
	failures = slices.Clone(failures)
	for i, f := range failures {
		if f.goLines != nil {
			failures[i] = new(*f)
			failures[i].Lines = f.goLines
		}
	}
	return failures
}

// Conclude sets the verdict and its reason, in the place of any earlier ones.
func (r *Result) Conclude(v verdict.Verdict, reason Summary) {
	r.Verdict = v
	r.Clauses = reason
	r.Summary = reason.String()
}

// ConcludeViolation makes f the reason for the verdict Violation.
func (r *Result) ConcludeViolation(f *Failure) { r.Conclude(verdict.Violation, Say("%s", f.Wording())) }

// NoteWording returns one of Notes as a wording.Text.
func (r *Result) NoteWording(note string) wording.Text { return wording.Of(&r.notes, note) }

func (r *Result) addNote(note wording.Text) {
	r.Notes = append(r.Notes, wording.Record(&r.notes, note.Escaped()))
}

// Failure is a violation or a warning.
type Failure struct {
	Problem  sequence.Problem `json:"problem"`
	Canister string           `json:"canister"`
	// Subject names what has failed, such as "app.invariant_ok". Its control codes are escaped.
	Subject string `json:"subject"`
	// Reason continues the sentence that Subject begins, such as "is false". Its control codes are escaped.
	Reason string `json:"reason"`
	// Steps is the length of the failing sequence. Each repetition of a repeated call counts as a step.
	Steps int `json:"steps"`
	// ShrunkFrom is the length of the sequence before shrinking.
	ShrunkFrom int `json:"shrunk_from,omitempty"`
	// ShrinkingCut reports that shrinking stopped before it was complete, usually because its budget ran out.
	ShrinkingCut bool `json:"shrinking_cut,omitempty"`
	// FoundAfter is the time from the start of the search, in seconds.
	FoundAfter float64 `json:"found_after,omitempty"`
	// Native is set if the calls came from unit tests or the native search, so that the seed may not repeat them.
	Native bool `json:"native,omitempty"`
	// Findings holds the names by which //lockstep:accept can accept the failure of a Go package.
	Findings []accept.Finding `json:"-"`
	// Generated lists the numbers of the steps whose entries neither a test nor the user has given.
	Generated []int `json:"generated,omitempty"`
	// Accept has the directives for Findings. Result.Arrange sets it.
	Accept []string `json:"accept,omitempty"`
	// Cause lists the user's lines that read a source of nondeterminism or panic, separated by spaces. It may be "".
	Cause string `json:"-"`
	// Suspects holds the Findings that probably cause the others.
	Suspects []accept.Finding `json:"-"`
	// Field is nil unless the failure is a field difference, which only memory has shown. Findings then have shapes.
	Field *Field `json:"field,omitempty"`
	// InGetter is set if only a guessed getter has shown a differing field. Like a field difference, that ends no
	// search.
	InGetter bool `json:"-"`
	// CrossesVersions is set for a failure of an FSMUpgrade.
	CrossesVersions bool `json:"-"`
	// IsUpgradeDifference is set if --fail-on upgrade-differences decides whether it is a violation.
	IsUpgradeDifference bool `json:"-"`
	// Confirmed reports that the violation occurred again on a new state machine without coverage instrumentation.
	Confirmed bool `json:"confirmed,omitempty"`
	// Events describes that second run, step by step.
	Events []Event `json:"events,omitempty"`
	// Account describes the steps in the terms of a Go program.
	Account
	// Lines holds the steps in the syntax of a saved sequence.
	Lines []string `json:"lines"`
	// Text is the whole file to save.
	Text []byte `json:"-"`
	// Name is a suggested file name, without extension.
	Name string `json:"-"`
	// File is the path of the saved or replayed sequence. The caller that saves Text sets it.
	File string `json:"file,omitempty"`
	// Again is the command that replays File. The caller sets it.
	Again string `json:"again,omitempty"`
	// Key identifies the defect, if Subject does not. Only the native judge sets it.
	Key string `json:"-"`

	// subject is Subject as a wording.Text.
	subject wording.Text
	// reason is Reason as a wording.Text.
	reason wording.Text
	// goLines is like Lines, with calls as Go would write them. It is nil without a Go package.
	goLines []string
	// mergedDiffs holds the field differences of other checks that Arrange has merged into this one.
	mergedDiffs []*Failure
}

// Replay describes one replayed file.
type Replay struct {
	File  string `json:"file"`
	Steps int    `json:"steps"`
	// Skipped is the number of steps that did not apply, such as the delivery of a call that the module does not make.
	Skipped int  `json:"skipped"`
	Failed  bool `json:"failed"`
	// Unfinished reports that calls between canisters were still outstanding at the end of the replay.
	Unfinished bool `json:"unfinished,omitempty"`
	// OutOfTime reports that the replay ended early, because its clock would have passed LastTime.
	OutOfTime bool `json:"out_of_time,omitempty"`
	// Unanswered are the properties that had no answer in the final state.
	Unanswered []string `json:"unanswered,omitempty"`
	// Refused are the steps, counted from 1, in which a user's call or an upgrade ended without success.
	Refused []int `json:"refused,omitempty"`
	// Unresolved are the steps, counted from 1, that kept a saved value because a reference did not resolve.
	Unresolved []int   `json:"unresolved,omitempty"`
	Events     []Event `json:"events"`
	// GoLines are the steps in the terms of Go packages, or nil if there is none.
	GoLines []string `json:"-"`
	// missingMethod is the first called method that the module of a raft.FSM lacks, or "".
	missingMethod string
	Orders        Orders `json:"-"`

	// firstRefusal names the method and the result of Refused[0].
	firstRefusal wording.Text
}

// Orders describes the runs of a replay in further map orders.
type Orders struct {
	// Tried counts the runs.
	Tried int
	// Held counts the runs that were judged to their end without a failure.
	Held int
	// Unjudged lists the problems that would fail the replay, but that these runs do not look for.
	Unjudged sequence.Set[sequence.Problem]
}

// CanisterResult describes how well one canister was tested.
type CanisterResult struct {
	Name       string        `json:"name"`
	Principal  string        `json:"principal"`
	Properties []NamedCounts `json:"properties"`
	// Ignored lists the methods that are named like properties but are none, with the reasons.
	Ignored  []appproperty.Ignored `json:"ignored,omitempty"`
	Methods  []NamedCounts         `json:"methods"`
	Upgrades Counts                `json:"upgrades"`
	// Taken is the number of control-flow edges that were covered, summed over Functions.
	Taken int `json:"edges_taken"`
	// Edges is the number of all edges, summed over Functions.
	Edges int `json:"edges"`
	// Functions is empty if the module ran without coverage instrumentation.
	Functions []FunctionCoverage `json:"-"`
	// Go reports that the module is a built Go package, whose runtime has no probes.
	Go bool `json:"-"`
	// FSM is nil unless the program is a raft.FSM.
	FSM *metadata.FSM `json:"-"`
	// Statements is the sum over Files. Both are set only by a search of a Go package that was given as source.
	Statements *StatementCoverage `json:"statements,omitempty"`
	Files      []FileCoverage     `json:"-"`
	// Blocks holds the coverage of the code below Apply. Only the native search of a raft.FSM sets it.
	Blocks []Block `json:"-"`
	// Unreached lists the places in Blocks that never ran, the largest first (see SumBlocks).
	Unreached []Place `json:"unreached,omitempty"`

	moduleFlags string // see Canister.ModuleFlags
}

// NamedCounts are the counts of a method or a property.
type NamedCounts struct {
	Name  string `json:"name"`
	Query bool   `json:"query,omitempty"`
	Counts
	// Errors are the most common errors of a method, most frequent first.
	Errors []ErrorCount `json:"errors,omitempty"`
	// Commands has the counts for each kind of command, if the method decodes several from its arguments.
	Commands []NamedCounts `json:"commands,omitempty"`

	// invalidPassed is the part of Passed that had invalid bytes or an unknown kind of command.
	invalidPassed uint64
	// refusal summarizes how the method was refused (obstacle.go).
	refusal refusalSummary
	// byBranch is set if Commands are the branches of the Apply of a raft.FSM.
	byBranch bool
}

// Sentence returns a one-line description of the failure that includes the length of the failing sequence.
func (f *Failure) Sentence() string { return f.Wording().String() }

// Wording returns Sentence as a wording.Text.
func (f *Failure) Wording() wording.Text {
	after := "after " + display.Count(uint64(f.Steps), "step")
	if f.Steps == 0 {
		after = "in the first state"
	}
	if f.ShrunkFrom > f.Steps {
		after += " (shrunk from " + display.Count(uint64(f.ShrunkFrom), "") + ")"
	}

	// In a reason such as "traps: TEXT", the length goes before the text.
	if verb, text, found := f.reason.Edited(f.Reason).Cut(": "); found {
		return wording.Format("%s %s %s: %s", f.SubjectWording(), verb, after, text)
	}
	return wording.Format("%s %s", f.Brief(), after)
}

// Brief is like Wording, without the length of the sequence.
func (f *Failure) Brief() wording.Text {
	return wording.Format("%s %s", f.SubjectWording(), f.reason.Edited(f.Reason))
}

// SubjectWording returns Subject as a wording.Text.
func (f *Failure) SubjectWording() wording.Text { return f.subject.Edited(f.Subject) }

// maxScenario limits the number of lines that EventLines returns.
const maxScenario = 40

// EventLines describes the failing sequence, one line per event. It omits the middle of a long sequence.
func (f *Failure) EventLines() (lines []string) {
	width := len(strconv.Itoa(len(f.Lines)))
	for _, e := range f.Events {
		switch {
		case e.Check:
		case e.Part:
			lines = append(lines, fmt.Sprintf("%*s    %s", width, "", e.Text))
		default:
			lines = append(lines, fmt.Sprintf("%*d  %s", width, e.Step, e.Text))
		}
	}
	return display.Abridged(lines, maxScenario)
}

// Example returns Lines for display: an argument that is plain text is in quotes, and not in hexadecimal. The calls
// of a Go package are as Go would write them.
func (f *Failure) Example() []string {
	if f.goLines != nil {
		return f.goLines
	}

	lines := slices.Clone(f.Lines)
	for i, line := range lines {
		call, digits, _ := strings.Cut(line, " hex ")
		if arg, err := hex.DecodeString(digits); err == nil && len(arg) > 0 && calltext.IsText(arg) {
			lines[i] = call + " " + strconv.Quote(string(arg))
		}
	}
	return lines
}

// maxRefusalBytes is the length up to which the refusal of an upgrade is shown whole.
const maxRefusalBytes = 2000

// Describe converts a failure to its exported form.
func (t *Target) Describe(f *Counterexample) *Failure {
	steps := t.afterSkippedUpgrades(sequence.Renumbered(f.Trace.Steps()))
	s := &sequence.Sequence{Steps: steps, SelfCalls: t.Config.SelfCalls, FailOn: t.savedFailOn(f)}
	if t.Config.PreferFSM && f.Problem != sequence.ProblemSnapshots {
		s.FailOn = append(s.FailOn, sequence.ProblemSnapshots)
	}

	// The refusal of an upgrade is not shortened, since it ends in the directive that accepts the loss.
	reason := f.reason.String()
	if !gobuild.IsRefusal(reason) || len(reason) > maxRefusalBytes {
		reason = display.Shortened(reason)
	}

	v := &Failure{Problem: f.Problem, Canister: f.canisterName(), Steps: f.Trace.Size(), Lines: t.Lines(s.Steps),
		Name: fileName(f), subject: f.subject.Escaped(), reason: f.reason.Edited(reason).Escaped(),
		goLines: t.goLines(s.Steps), Findings: f.findings, Cause: f.cause}
	if !f.OfGivenEntries {
		v.Generated = t.generatedSteps(f.Trace.Steps())
	}
	v.Subject = v.subject.String()
	v.Reason = v.reason.String()
	v.Text = t.Format(s, append([]string{v.Sentence()}, t.commandComments(s.Steps)...))
	return v
}

// fileName returns a name for a failure's file, without extension.
func fileName(f *Counterexample) string {
	name := f.canisterName() + "-" + string(f.Problem)
	if f.Problem == sequence.ProblemInvariant || f.Problem == sequence.ProblemAtRest {
		name = strings.TrimPrefix(strings.TrimPrefix(f.detail, appproperty.InvariantPrefix), appproperty.AtRestPrefix)
	}
	name = strings.Map(func(r rune) rune {
		if r < 0x80 && sequence.IsPlainName(string(r)) {
			return r
		}
		return '_'
	}, name)
	return cmp.Or(strings.TrimLeft(name[:min(len(name), 100)], "-"), "property")
}

// Progress describes a search at one moment.
type Progress struct {
	Seconds float64 `json:"seconds"`
	Steps   uint64  `json:"steps"`
	Edges   int     `json:"edges"`
	Corpus  int     `json:"corpus"`
}

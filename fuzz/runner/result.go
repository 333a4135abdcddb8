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
	// Clauses is the reason for the verdict, and Summary is its joined text. Conclude sets both, with Verdict.
	Clauses     Summary `json:"-"`
	Summary     string  `json:"summary"`
	Seed        uint64  `json:"seed,omitempty"`
	Jobs        int     `json:"jobs,omitempty"`
	Steps       uint64  `json:"steps"`
	Seconds     float64 `json:"seconds"`
	Interrupted bool    `json:"interrupted,omitempty"`
	// BurstSteps counts the steps of bursts. Steps includes them, unless the search had a limit on its steps.
	BurstSteps uint64 `json:"burst_steps,omitempty"`
	// Walked counts the entries that the walks of a native search have tried. Steps does not include them.
	Walked uint64 `json:"walked,omitempty"`
	// NotGenerated says why such a search could generate no entry, or is "".
	NotGenerated string `json:"not_generated,omitempty"`

	Violations []*Failure `json:"violations"`
	Warnings   []*Failure `json:"warnings"`
	Replays    []Replay   `json:"replays,omitempty"`
	// FSMUpgrades has an entry for each raft.FSM with an old version. Their failures are among the others.
	FSMUpgrades []FSMUpgrade `json:"fsm_upgrades,omitempty"`
	// Notes are sentences about what the search has left out.
	Notes []string `json:"notes,omitempty"`

	Canisters []CanisterResult `json:"canisters"`
	// Faults counts the injected faults by kind.
	Faults map[sequence.Fault]uint64 `json:"faults"`
	// Raced counts the logs of raft.FSMs that ran under the race detector.
	Raced int `json:"raced_logs,omitempty"`
	// CutShort counts the executions that were undone because they were slow.
	CutShort uint64     `json:"cut_short"`
	Corpus   int        `json:"corpus"`
	Timeline []Progress `json:"timeline,omitempty"`

	// CorpusFiles is zero unless the search began with files in its corpus folder.
	CorpusFiles CorpusFiles `json:"corpus_files,omitzero"`
	// OwnNotReached counts the user's own files among CorpusFiles.NotReached.
	OwnNotReached int `json:"-"`
	// UnitTests has an entry for each Go package whose tests the search has looked at. Recordable names those whose
	// tests it would use.
	UnitTests  []UnitTests `json:"unit_tests,omitempty"`
	Recordable []string    `json:"-"`

	// Terms word the text and the page for a user with Go packages.
	Terms goterms.Terms `json:"-"`
	// WithoutModule is set for a raft.FSM that ran natively. Summary and Notes then say all about its kinds of command.
	WithoutModule bool `json:"-"`
	// KeptGoing is set for a search with --keep-going.
	KeptGoing bool `json:"-"`
	// IsOfTest is set if a test's lockstepFSM has created the machine. Directives in test files then count.
	IsOfTest bool `json:"-"`
	// Accepted has the directives //lockstep:accept of each Go package.
	Accepted []*accept.Set `json:"-"`

	notes           wording.Book   // the parts of Notes
	leftOut         []string       // the methods of Go packages that no message can call
	uncalled        []wording.Text // the methods for Go values, and Snapshot and Restore unless these were tested
	unknownCommands []wording.Text // the methods whose commands have a type that was not found
	onlyGiven       []wording.Text // the methods that accepted the user's commands, but no generated one
	fsmGaps         Summary        // a caveat for each part of a raft.FSM that was not judged

	// These are the sentences of AddTwinSummary, AddNativeRun and CountAccepted.
	twinSentences, nativeRunSentences, acceptedSentence Summary
	notices                                             []string // see NativeRunNotice
	lacksNativeVerdict                                  bool     // a native judge has no verdict

	// Outline is the advice for a lockstepFSM, if the search has called only the server around a machine. Its lines come
	// from the module, and need escaping.
	Outline string `json:"-"`
}

// CorpusFiles counts the files of a corpus folder, and those that were not judged as a replay judges them.
type CorpusFiles struct {
	Total int `json:"total"`
	// NotRunnable counts those that do not fit the application, and the user's own whose replay is undecided.
	NotRunnable int `json:"not_runnable"`
	// NotReached counts those that a check did not finish within its limit, and generated ones whose replay is
	// undecided.
	NotReached int `json:"not_reached"`
}

// RequireCorpus makes a pass undecided if a file of the corpus was not judged, since that may be the test of a fixed
// bug. A generated file may be too long for its checks. It must be called after all judges.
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

// Wording returns Summary with its parts.
func (r *Result) Wording() wording.Text { return r.Clauses.Wording() }

// JSON returns the value that --json prints, with the names in the source of a Go package. report is the path of the
// page, or "".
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

// NoteWording returns one of Notes with its parts.
func (r *Result) NoteWording(note string) wording.Text { return wording.Of(&r.notes, note) }

func (r *Result) addNote(note wording.Text) {
	r.Notes = append(r.Notes, wording.Record(&r.notes, note.Escaped()))
}

// Failure is a violation or a warning.
type Failure struct {
	Problem  sequence.Problem `json:"problem"`
	Canister string           `json:"canister"`
	// Subject and Reason together form a sentence, such as "app.invariant_ok" and "is false". Control codes in them are
	// escaped.
	Subject string `json:"subject"`
	Reason  string `json:"reason"`
	// Steps is the length of the failing sequence. Each repetition of a repeated call counts as a step.
	Steps int `json:"steps"`
	// ShrunkFrom is the length of the sequence before shrinking. ShrinkingCut reports that shrinking stopped before it
	// was complete, usually because its budget ran out.
	ShrunkFrom   int  `json:"shrunk_from,omitempty"`
	ShrinkingCut bool `json:"shrinking_cut,omitempty"`
	// FoundAfter is the time from the start of the search, in seconds.
	FoundAfter float64 `json:"found_after,omitempty"`
	// Native is set if the calls came from unit tests or the native search, so that the seed may not repeat them.
	Native bool `json:"native,omitempty"`
	// Findings has the names of a Go package's failure, for //lockstep:accept. Generated has the numbers of its steps
	// whose entries neither a test nor the user has given.
	Findings  []accept.Finding `json:"-"`
	Generated []int            `json:"generated,omitempty"`
	// Accept has the directives for Findings. Result.Arrange sets it.
	Accept []string `json:"accept,omitempty"`
	// Cause has the user's lines that read a source or panic, or is "". Suspects has those Findings that probably
	// cause the others.
	Cause    string           `json:"-"`
	Suspects []accept.Finding `json:"-"`
	// Field is set if only memory has shown the failure. Findings then have shapes.
	Field *Field `json:"field,omitempty"`
	// InGetter is set if a guessed getter has shown such a field. Like a row, that ends no search.
	InGetter bool `json:"-"`
	// CrossesVersions is set for a failure of an FSMUpgrade.
	CrossesVersions bool `json:"-"`
	// IsUpgradeDifference is set if --fail-on upgrade-differences decides whether it is a violation.
	IsUpgradeDifference bool `json:"-"`
	// Confirmed reports that the violation occurred again on a new state machine without coverage instrumentation.
	// Events describes that run, step by step.
	Confirmed bool    `json:"confirmed,omitempty"`
	Events    []Event `json:"events,omitempty"`
	// Account describes the steps in the terms of a Go program.
	Account
	// Lines are the steps in the syntax of a saved sequence, and Text is the whole file to save.
	Lines []string `json:"lines"`
	Text  []byte   `json:"-"`
	// Name is a suggested file name, without extension. The caller sets File to the path where it saved Text, and Again
	// to the command that replays it.
	Name  string `json:"-"`
	File  string `json:"file,omitempty"`
	Again string `json:"again,omitempty"`
	// Key identifies the defect, if Subject does not.
	Key string `json:"-"`

	subject, reason wording.Text // the parts of Subject and Reason
	goLines         []string     // see Target.goLines
	mergedDiffs     []*Failure   // the rows of other checks that Arrange has merged into this one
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
	// missingMethod is sequence.Sequence.Missing.
	missingMethod string
	Orders        Orders `json:"-"`

	firstRefusal wording.Text // the method and the result of Refused[0]
}

// Orders describes the runs of a replay in further map orders.
type Orders struct {
	// Held counts those that were judged to their end without a failure.
	Tried, Held int
	// Unjudged has the problems that fail the replay, but that these runs do not look for.
	Unjudged sequence.Set[sequence.Problem]
}

// CanisterResult describes how well one canister was tested.
type CanisterResult struct {
	Name       string                `json:"name"`
	Principal  string                `json:"principal"`
	Properties []NamedCounts         `json:"properties"`
	Ignored    []appproperty.Ignored `json:"ignored,omitempty"`
	Methods    []NamedCounts         `json:"methods"`
	Upgrades   Counts                `json:"upgrades"`
	// Taken is the number of control-flow edges that were covered, and Edges the number of all. Both are sums over
	// Functions, which is empty if the module ran without coverage instrumentation.
	Taken     int                `json:"edges_taken"`
	Edges     int                `json:"edges"`
	Functions []FunctionCoverage `json:"-"`
	// Go reports that the module is a built Go package, whose runtime has no probes.
	Go bool `json:"-"`
	// FSM is nil unless it is a raft.FSM.
	FSM *metadata.FSM `json:"-"`
	// Statements is the sum over Files. Both are set only by a search of a Go package that was given as source.
	Statements *StatementCoverage `json:"statements,omitempty"`
	Files      []FileCoverage     `json:"-"`
	// Blocks and Unreached are as in SumBlocks. Only a native search sets them, and it counts only the code below Apply.
	Blocks    []Block `json:"-"`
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
	refusal       refusalSummary
	// byBranch is set if Commands are the branches of the Apply of a raft.FSM.
	byBranch bool
}

// Sentence returns a one-line description of the failure that includes the length of the failing sequence.
func (f *Failure) Sentence() string { return f.Wording().String() }

// Wording returns Sentence with its parts.
func (f *Failure) Wording() wording.Text {
	after := "after " + display.Count(uint64(f.Steps), "step")
	if f.Steps == 0 {
		after = "in the first state"
	}
	if f.ShrunkFrom > f.Steps {
		after += " (shrunk from " + display.Count(uint64(f.ShrunkFrom), "") + ")"
	}
	if verb, text, found := f.reason.Edited(f.Reason).Cut(": "); found {
		return wording.Format("%s %s %s: %s", f.SubjectWording(), verb, after, text)
	}
	return wording.Format("%s %s", f.Brief(), after)
}

// Brief is like Wording, without the length of the sequence.
func (f *Failure) Brief() wording.Text {
	return wording.Format("%s %s", f.SubjectWording(), f.reason.Edited(f.Reason))
}

// SubjectWording returns Subject with its parts.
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

	// A refusal ends in the line that accepts the loss.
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

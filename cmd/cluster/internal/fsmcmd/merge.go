package fsmcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/callprint"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// merger adds the outcome of one machine's native run to the result of the modules' search or replay, so that the user
// gets one verdict.
type merger struct {
	// app is the machine's module.
	app *runner.App
	// result is the result to add to. If --replay has only logs, no module has run, and it is nil for the first
	// machine.
	result *runner.Result
	// fileCount is the number of the machine's logs in --corpus or --replay.
	fileCount int
	// isOneOfSeveral is set if the target has other modules too, so that a clause must name the machine.
	isOneOfSeveral bool
	// onlyUpgrade is set if a violation or an interrupt has ended the modules' search. Only the upgrade is still judged
	// then.
	onlyUpgrade bool

	outcome *Outcome
	// obstacle says in a few words why the judge has not finished, or is "".
	obstacle string
	// cause is the error behind obstacle, or nil.
	cause error
}

// testedNatively has the clauses of metadata.FSM.Untested that a native run makes untrue: a module cannot test these
// features, but the native judge does.
var testedNatively = []string{metadata.UntestedBatches, metadata.UntestedConfigurations}

// addSearch adds the outcome of the native run that has followed a search.
func (m *merger) addSearch(keepGoing bool) {
	r, o := m.result, m.outcome
	if m.onlyUpgrade {
		m.addJudgeNotes()
		m.addCause()
		return
	}

	// Without --keep-going, report only the first violation with a consequence, but all field differences.
	violations := slices.Clone(o.Violations)
	if !keepGoing {
		first := ordered.Find(violations, hasConsequence)
		isLater := func(v *fsmcheck.Violation) bool { return v != first && hasConsequence(v) }
		violations = slices.DeleteFunc(violations, isLater)
	}
	m.addFailures(o.failures(violations), o.failures(o.Warnings))
	m.addJudgeNotes()

	r.Raced += o.Stats.Raced
	r.CorpusFiles.Total += m.fileCount
	if !r.HasConsequence() { // after a violation, the remaining files were not tried
		r.CorpusFiles.NotRunnable += m.fileCount - o.Corpus
	}

	r.Interrupted = r.Interrupted || o.Interrupted
	if o.Interrupted && r.Verdict == verdict.Held {
		r.Conclude(verdict.Undecided, runner.Say("interrupted after %s without a violation",
			display.Count(r.Steps, "step")))
	}

	// A native run without a verdict adds a caveat. One with a verdict removes the caveats about what it has tested.
	if reasons := o.whyUndecided(); m.obstacle != "" || len(reasons) > 0 {
		m.addNoVerdict(reasons)
		return
	}
	tested := slices.DeleteFunc(slices.Clone(m.app.FSM.Untested), func(clause string) bool {
		return !slices.Contains(testedNatively, clause)
	})
	r.AddNativeRun(m.sentence(), tested)
	if caveats := m.caveats(); len(caveats) > 0 {
		r.AddNotice(runner.Say("%s also ran natively", m.app.Name).And(caveats).String())
	}
}

// addNoVerdict adds a clause that says which checks were not tried, and why. reasons are the judge's reasons for being
// undecided, which count if there is no obstacle.
func (m *merger) addNoVerdict(reasons []string) {
	why := m.obstacle
	if why == "" {
		// The clause gets the first reason up to its colon. A note has the rest.
		var hasDetails bool
		if why, _, hasDetails = strings.Cut(reasons[0], ": "); hasDetails || len(reasons) > 1 {
			m.addNote(strings.Join(reasons, "; "))
		}
	}
	m.addCause()

	of := ""
	if m.isOneOfSeveral {
		of = " for " + m.app.Name
	}
	m.result.AddUntried("batches, new terms, dropped snapshots and large states were not tried" + of + " (" + why + ")")
}

// addCause adds a note with the first lines of m.cause, if there is one.
func (m *merger) addCause() {
	if m.cause != nil {
		const shown = 2
		lines := strings.Split(strings.TrimSpace(m.cause.Error()), "\n")
		m.addNote(strings.Join(lines[:min(shown, len(lines))], " "))
		m.addLogNote()
	}
}

func (m *merger) addNote(text string) {
	m.result.Notes = append(m.result.Notes, display.OneLine("note: the native run of "+m.app.Name+": "+text))
}

// addJudgeNotes adds the notes of the judge, and the warnings of its build, of which the verdict has only the number.
func (m *merger) addJudgeNotes() {
	for _, note := range m.outcome.unlabeledNotes {
		m.addNote(note)
	}
}

// addLogNote adds the note that names machine.log, if there is one.
func (m *merger) addLogNote() {
	if note := m.outcome.LogNote; note != "" {
		m.result.Notes = ordered.Add(m.result.Notes, display.OneLine(note))
	}
}

// sentence returns the sentence that a native run with a verdict adds to the summary.
func (m *merger) sentence() runner.Summary {
	return runner.Say("%s also ran natively, on %s", m.app.Name, m.outcome.workSummary()).And(m.caveats())
}

// caveats returns the judge's caveats, without the minor ones.
func (m *merger) caveats() runner.Summary {
	isMinor := func(caveat string) bool { return slices.Contains(m.outcome.MinorCaveats, caveat) }
	return runner.Clauses(runner.Caveat, slices.DeleteFunc(slices.Clone(m.outcome.Caveats), isMinor)...)
}

// addReplay adds the outcome of a replay, and returns the result. A file that was not judged never counts as a pass.
func (m *merger) addReplay() *runner.Result {
	o := m.outcome
	if m.obstacle != "" {
		o.Undecided = append(o.Undecided, fmt.Sprintf("%s of %s could not be replayed natively (%s)",
			display.Count(uint64(m.fileCount), "log"), m.app.Name, m.obstacle))
	}
	own := o.Report()
	m.setStoryStart(slices.Concat(own.Violations, own.Warnings))

	// If no module has run, the judge's result is the whole result.
	if m.result == nil {
		m.result = own
		m.addCause()
		return own
	}

	r := m.result
	r.Raced += own.Raced
	r.Replays = append(r.Replays, own.Replays...)
	r.Interrupted = r.Interrupted || own.Interrupted
	m.addFailures(own.Violations, own.Warnings)
	m.addJudgeNotes()
	m.addCause()
	if own.Verdict != verdict.Undecided {
		r.AddNativeRun(m.sentence(), nil)
		return r
	}

	if r.Verdict == verdict.Held {
		r.Conclude(verdict.Undecided, own.Clauses)
	}
	r.AddUntried(own.Summary)
	return r
}

// addFailures adds the judge's violations and warnings. Result.Arrange merges those that the module has too.
func (m *merger) addFailures(violations, warnings []*runner.Failure) {
	// The machine's own output may explain a failure that the module has not shown.
	isNew := func(w *runner.Failure) bool { return !m.isReported(w, false) }
	if len(violations) > 0 || slices.ContainsFunc(warnings, isNew) {
		m.addLogNote()
	}

	r := m.result
	m.setStoryStart(slices.Concat(violations, warnings))
	r.Warnings = append(r.Warnings, warnings...)
	r.Violations = append(r.Violations, violations...)
	if len(violations) > 0 && r.Verdict != verdict.Violation {
		r.ConcludeViolation(violations[0])
	}
}

// setStoryStart makes each failure's story begin with the call of the machine's constructor, as the stories of a module
// do.
func (m *merger) setStoryStart(failures []*runner.Failure) {
	for _, f := range failures {
		if f.CrossesVersions { // its story begins with the old version
			continue
		}
		f.Story.Start = callprint.New(m.app.Wasm, m.app.Interface).Constructor(m.app.Arg)
	}
}

// isReported reports whether the result already has a failure that explains f, a failure of the judge. If f is a
// violation, only a confirmed violation counts, and no warning.
func (m *merger) isReported(f *runner.Failure, isViolation bool) bool {
	if m.result == nil {
		return false
	}
	explains := func(known *runner.Failure) bool { return known.Explains(f) }
	confirms := func(v *runner.Failure) bool { return v.Confirmed && explains(v) }
	return slices.ContainsFunc(m.result.Violations, confirms) ||
		!isViolation && slices.ContainsFunc(m.result.Warnings, explains)
}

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

// merger adds the outcome of one machine's native judge to the result of the modules.
type merger struct {
	app *runner.App
	// result is nil before the first machine of a replay of logs alone.
	result *runner.Result
	// files counts the machine's logs in --corpus or --replay.
	files          int
	isOneOfSeveral bool
	// onlyUpgrade is set if the search of the modules has ended the other checks.
	onlyUpgrade bool

	outcome *Outcome
	// obstacle says in a few words why the judge has not finished, or is "". cause may have the details.
	obstacle string
	cause    error
}

// onlyInModules has the clauses of raftfsm.Machine.Untested that the native judge makes untrue.
var onlyInModules = []string{metadata.UntestedBatches, metadata.UntestedConfigurations}

// addSearch adds the outcome of a search.
func (m *merger) addSearch(keepGoing bool) {
	r, o := m.result, m.outcome
	if m.onlyUpgrade {
		m.addJudgeNotes()
		m.addCause()
		return
	}

	violations := slices.Clone(o.Violations)
	if !keepGoing {
		first := ordered.Find(violations, hasConsequence)
		isLater := func(v *fsmcheck.Violation) bool { return v != first && hasConsequence(v) }
		violations = slices.DeleteFunc(violations, isLater)
	}
	m.addFailures(o.failures(violations), o.failures(o.Warnings))
	m.addJudgeNotes()

	r.Raced += o.Stats.Raced
	r.CorpusFiles.Total += m.files
	if !r.HasConsequence() { // which may have ended the replays
		r.CorpusFiles.NotRunnable += m.files - o.Corpus
	}

	r.Interrupted = r.Interrupted || o.Interrupted
	if o.Interrupted && r.Verdict == verdict.Held {
		r.Conclude(verdict.Undecided, runner.Say("interrupted after %s without a violation",
			display.Count(r.Steps, "step")))
	}

	if reasons := o.whyUndecided(); m.obstacle != "" || len(reasons) > 0 {
		m.addUntried(reasons)
		return
	}
	tested := slices.DeleteFunc(slices.Clone(m.app.FSM.Untested), func(clause string) bool {
		return !slices.Contains(onlyInModules, clause)
	})
	r.AddNativeRun(m.sentence(), tested)
	if caveats := m.caveats(); len(caveats) > 0 {
		r.AddNotice(runner.Say("%s also ran natively", m.app.Name).And(caveats).String())
	}
}

// addUntried says that the judge has no verdict. reasons are its own.
func (m *merger) addUntried(reasons []string) {
	why := m.obstacle
	if why == "" {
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

// addCause notes the beginning of m.cause.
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

// addJudgeNotes adds the notes of the judge, and the warnings of its build, which the verdict only counts.
func (m *merger) addJudgeNotes() {
	for _, note := range m.outcome.bareNotes {
		m.addNote(note)
	}
}

func (m *merger) addLogNote() {
	if note := m.outcome.LogNote; note != "" {
		m.result.Notes = ordered.Add(m.result.Notes, display.OneLine(note))
	}
}

// sentence returns the end of a verdict for which the judge has run.
func (m *merger) sentence() runner.Summary {
	return runner.Say("%s also ran natively, on %s", m.app.Name, m.outcome.work()).And(m.caveats())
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
			display.Count(uint64(m.files), "log"), m.app.Name, m.obstacle))
	}
	own := o.Report()
	m.nameCreation(slices.Concat(own.Violations, own.Warnings))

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
	isNew := func(w *runner.Failure) bool { return !m.isReported(w, false) }
	if len(violations) > 0 || slices.ContainsFunc(warnings, isNew) {
		m.addLogNote()
	}

	r := m.result
	m.nameCreation(slices.Concat(violations, warnings))
	r.Warnings = append(r.Warnings, warnings...)
	r.Violations = append(r.Violations, violations...)
	if len(violations) > 0 && r.Verdict != verdict.Violation {
		r.ConcludeViolation(violations[0])
	}
}

// nameCreation begins the stories with the machine's constructor, as those of a module begin.
func (m *merger) nameCreation(failures []*runner.Failure) {
	for _, f := range failures {
		if f.CrossesVersions { // it begins with the old version
			continue
		}
		f.Story.Start = callprint.New(m.app.Wasm, m.app.Interface).Constructor(m.app.Arg)
	}
}

// isReported reports whether the result has a failure of the judge already. A warning never stands for a violation.
func (m *merger) isReported(f *runner.Failure, isViolation bool) bool {
	if m.result == nil {
		return false
	}
	explains := func(known *runner.Failure) bool { return known.Explains(f) }
	confirms := func(v *runner.Failure) bool { return v.Confirmed && explains(v) }
	return slices.ContainsFunc(m.result.Violations, confirms) ||
		!isViolation && slices.ContainsFunc(m.result.Warnings, explains)
}

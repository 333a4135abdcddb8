package fsmcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file words the verdict on a natively judged upgrade, and adds it to the result of the other checks.

// addUpgrades adds the outcomes of upgrades to the result of all other checks.
func addUpgrades(r *runner.Result, isReplay bool, upgrades ...*upgradeRun) {
	var verdicts []runner.FSMUpgrade
	for _, u := range upgrades {
		u.outcome.isReplay = isReplay
		verdicts = append(verdicts, u.verdict())
		if !isReplay { // a replay has already reported the failures of each file
			u.addFailures(r)
		}
		r.Notes = ordered.Add(escaped(u.notes()), r.Notes...)
	}
	r.AddFSMUpgrades(verdicts)
}

// addFailures puts the upgrade's violations and warnings before those of r. A violation becomes the verdict of r.
func (u *upgradeRun) addFailures(r *runner.Result) {
	o := &u.outcome
	violations := o.failures(o.Violations)
	r.Violations = append(violations, r.Violations...)
	r.Warnings = append(o.failures(o.Warnings), r.Warnings...)
	r.Seconds += o.Stats.Elapsed.Seconds()
	r.Interrupted = r.Interrupted || o.Interrupted
	if len(violations) == 0 {
		return
	}

	// The violation replaces the summary of the other checks. Keep that as a note, since it has their caveats.
	if r.Verdict != verdict.Violation {
		r.Notes = append(r.Notes, "note: apart from the upgrade, "+r.Terms.Render(r.Wording()))
	}
	r.ConcludeViolation(violations[0])
}

// verdict returns the verdict on the upgrade, with its summary.
func (u *upgradeRun) verdict() runner.FSMUpgrade {
	o := &u.outcome
	v := runner.FSMUpgrade{Canister: o.Name, From: u.From.String(), Steps: o.Stats.Entries}
	subject := fmt.Sprintf("the upgrade of %s from %s", o.Name, u.From)

	switch reasons := o.whyUndecided(); {
	case len(o.Violations) > 0:
		v.Verdict = verdict.Violation
		v.Clauses = runner.Say("%s has %s", subject, display.Count(uint64(len(o.Violations)), "violation"))
	case !u.isJudged:
		v.Verdict = verdict.NotTried
		need := u.whyRequired()
		if need != "" {
			v.Verdict = verdict.Undecided
		}
		v.Clauses = runner.Say("no old snapshot was tried in %s (%s)%s", subject, u.obstacle, need)
		if !o.isReplay {
			v.Obstacle = display.OneLine(u.obstacle)
		}
	case len(reasons) > 0:
		v.Verdict = verdict.Undecided
		v.Clauses = runner.Say("%s is undecided: %s", subject, reasons[0]).
			And(runner.Clauses(runner.Reason, reasons[1:]...))
	default:
		v.Verdict = verdict.Held
		data := "snapshots and logs"
		if o.HasOnlyOldLogs {
			data = "logs"
		}
		v.Clauses = runner.Say("%s held with old %s, in %s", subject, data, display.Count(o.Stats.Entries, "step"))
		if len(o.Warnings) > 0 {
			v.Clauses = v.Clauses.But("it has %s", u.warningSummary())
		}
		v.Clauses = v.Clauses.And(runner.Clauses(runner.Caveat, o.Caveats...))
	}

	if v.Verdict != verdict.Held && len(o.Warnings) > 0 {
		v.Clauses = v.Clauses.And(runner.Say("it also has %s", u.warningSummary()))
	}
	if v.Verdict == verdict.Undecided && u.creationAdvice != "" && !o.Interrupted {
		v.Clauses = v.Clauses.Then("The old machine may lack the setup of the new one").Then("%s", u.creationAdvice)
	}
	return v
}

// whyRequired returns the reason why an upgrade that was not tried makes the search undecided, as the end of a clause.
// It returns "" if the search can pass without it.
func (u *upgradeRun) whyRequired() string {
	switch {
	case len(u.FailOn) > 0:
		return fmt.Sprintf(", so --fail-on %s judged nothing", u.FailOn)
	case u.From.Unbuilt != nil && !u.outcome.isReplay:
		return ", and the old version cannot run as a module"
	case u.isCopyRefused:
		return ", and the upgrade that copies fields is refused"
	}
	return ""
}

// warningSummary counts the warnings and names a few, crashes first.
func (u *upgradeRun) warningSummary() string {
	var crashes, others []string
	for _, w := range u.outcome.Warnings {
		if w.IsCrash {
			crashes = append(crashes, w.Headline)
		} else {
			others = append(others, w.Headline)
		}
	}

	const shown = 3
	headlines := slices.Concat(crashes, others)
	n := len(headlines)
	if n > shown {
		headlines = append(headlines[:shown], fmt.Sprintf("and %d more", n-shown))
	}
	return fmt.Sprintf("%s (%s)", display.Count(uint64(n), "warning"), strings.Join(headlines, "; "))
}

// notes returns a line for each fact about the upgrade that its summary leaves out.
func (u *upgradeRun) notes() []string {
	o := &u.outcome
	notes := slices.Clone(o.notes)
	result := u.verdict().Verdict

	var clauses []string
	if u.cause != nil {
		clauses = append(clauses, strings.Join(strings.Fields(u.cause.Error()), " "))
	}
	if result == verdict.Violation {
		clauses = append(clauses, o.Undecided...)
	}
	if result != verdict.Held {
		clauses = append(clauses, o.Caveats...)
	}
	for _, clause := range clauses {
		notes = append(notes, "note: the upgrade of "+o.Name+": "+clause)
	}

	if o.LogNote != "" && (result != verdict.Held || len(o.Warnings) > 0) {
		notes = append(notes, o.LogNote)
	}
	return notes
}

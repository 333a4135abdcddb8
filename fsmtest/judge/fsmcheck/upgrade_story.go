package fsmcheck

import (
	"cmp"
	"slices"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// This file words a confirmed mismatch between the two versions of an upgrade for the user, as a Violation: a headline,
// the story (the calls that lead to it), the values that differ, advice, and a log for --replay.

// describe returns the report of mismatches that have one cause. all[0] supplies the story and the advice.
func (p *versionPair) describe(all []*mismatch) *Violation {
	m := all[0]
	v := &Violation{Problem: fsmlog.Upgrades, Key: m.key().String(), Headline: headlineOf(all), Steps: p.steps(m),
		Advice: m.advice(), Log: p.savedLog(m), IsUpgradeDifference: m.isUpgradeDifference}
	v.IsCrash = m.failedCall != nil && !m.failedCall.HasReturned()
	if m.rule.stage == inRollback {
		v.Problem = fsmlog.Rollbacks
	}

	// Each field gets a line before any gets its second.
	var subjects, further []string
	for _, one := range all {
		v.Findings = ordered.Add(v.Findings, markIfHidesDatabase(one.acceptName(), &p.old.survey, one.difference))
		v.causes = ordered.Add(v.causes, one.cause, cmp.Or(one.alias, one.cause))
		if !slices.Contains(subjects, one.subject) {
			subjects = append(subjects, one.subject)
			v.Differences = append(v.Differences, one.lines...)
		} else if one.rule == m.rule {
			further = append(further, one.lines...)
		}
	}
	v.Differences = ordered.Add(v.Differences, further...)
	v.Differences = v.Differences[:min(len(v.Differences), shownDifferences)]
	v.Generated = generatedNumbers(m.script, p.isGenerated)
	return v
}

// advice returns the sentences that tell the user how to fix m, or which flag makes it a violation.
func (m *mismatch) advice() []string {
	advice := []string{m.rule.advice}
	if m.unsetField != "" {
		advice = []string{metadata.UnsetAdvice(m.unsetField)}
	} else if m.isUnusual {
		advice = []string{unusualAdvice}
	} else if m.hint != "" && !m.trial.has(dataIsLost) {
		advice = append(advice, m.hint)
	}
	if x := m.trial; x.start != nil && x.start.snapshot != nil && (x.start.skipsRestore || x.new.skipsRestore()) {
		advice = append(advice, lineAdvice(x.new.program.SkipsRestoreOnStart, setsSkipOption, x.start.isDoubtful)...)
	}
	advice = append(advice, m.trial.denials.advice(m.failedCall)...)

	switch {
	case m.isViolation():
	case m.isUpgradeDifference:
		advice = append(advice, "--fail-on upgrade-differences makes this a violation.")
	case m.rule.stage == inRollback && !m.difference.InLevelDB && m.unsetField == "":
		advice = append(advice, "--fail-on rollback makes this a violation.")
	}
	return advice
}

// savedLog returns the log that repeats m.
func (p *versionPair) savedLog(m *mismatch) fsmlog.Log {
	log := fsmlog.FromScript(m.script, p.old.job.clock)
	log.Name = p.old.job.name
	log.Places = &fsmlog.Places{Snapshot: m.script.SnapshotAt, Persist: m.script.SnapshotAt}
	if start := m.trial.start; start != nil {
		log.Places.Lagging = m.script.LaggingAt
		log.Fault = start.kill
	}

	// A replay takes all entries for valid, unless they are marked as generated. It must find m unusual too, or the
	// directive for an unusual entry would not match there.
	for i, e := range m.script.Entries {
		isUnusual := p.inputs.IsGenerated(e) || (!e.IsConfiguration() && !p.search.isValid(e))
		log.Entries[i].IsGenerated = m.isUnusual && isUnusual
	}
	return log
}

// isGenerated reports whether no test has the entry at a position. Before the upgrade, only the old version's tests
// count.
func (p *versionPair) isGenerated(s script, at int) bool {
	e := s.Entries[at]
	return p.inputs.IsGenerated(e) && (at < s.SnapshotAt || p.search.newer.inputs.IsGenerated(e))
}

func headlineOf(all []*mismatch) string {
	m := all[0]
	if m.failureText != "" {
		return m.rule.headline + ": " + m.failureText
	}

	var subjects []string
	for _, one := range all {
		subjects = ordered.Add(subjects, one.subject)
	}
	const shown = 3
	return m.rule.headline + ", in " + firstOf(subjects, shown, ", ")
}

// steps returns the story of a mismatch: its entries, with the upgrade in its place.
func (p *versionPair) steps(m *mismatch) []session.Step {
	s := m.script
	story := session.Story{Log: s.Entries, Command: func(at int) string {
		if at < s.SnapshotAt {
			return p.old.commandText(s.Entries[at], m.replies[at].Value)
		}
		return p.new.commandText(s.Entries[at], nil)
	}}
	if start := m.trial.start; start != nil {
		start.print(&story, s)
		return story.Steps
	}

	story.Print(s.Apply(0, s.SnapshotAt)...)
	if m.rule.stage == inOldLog || m.trial.hasOnlyLog {
		story.Add("the new version replays these entries of the old one")
	} else {
		story.Add("Snapshot() in the old version, and Restore(…) in the new one")
	}
	story.Print(s.Apply(s.SnapshotAt, len(s.Entries))...)
	if m.rule.stage == inRollback {
		story.Add("Snapshot() in the new version, and Restore(…) in the old one")
	}
	return story.Steps
}

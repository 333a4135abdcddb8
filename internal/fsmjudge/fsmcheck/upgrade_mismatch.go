package fsmcheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
)

// mismatch is a finding about two versions.
type mismatch struct {
	rule        *upgradeRule
	isViolation bool
	// isUnusual is set if it needs an entry that no old server may have proposed. It then only warns.
	isUnusual bool

	// subject is the field, the function or the kind of command.
	subject string
	// cause is the same for all signs of one defect, such as the fields of a table. So is alias, unless it is "".
	cause, alias string
	// failure describes a call that has failed, and lines the values that differ.
	failure string
	lines   []string
	// isCrash is set if that call has not returned.
	isCrash bool
	// unsetField is that of the failure. Unless it is "", the mismatch only warns.
	unsetField string
	// hint is further advice, or "".
	hint string

	// script shows it, and answers has the old version's replies before the upgrade.
	script  script
	answers []*image.Image
	// exchange has found it.
	exchange *exchange
}

func (m *mismatch) unusualIf(is bool) *mismatch {
	m.isUnusual = is
	return m
}

func (m *mismatch) failsUpgrade() bool { return m.isViolation && m.rule.stage != inRollback }

// changesEffect reports whether m is a warning that leaves the upgrade undecided.
func (m *mismatch) changesEffect() bool { return m.rule == effectDiffers && !m.isUnusual }

// name returns the name by which a directive accepts m.
func (m *mismatch) name() accept.Finding {
	if m.isUnusual {
		return accept.In(accept.UnusualEntry, subjectOf(m.subject))
	}
	return accept.In(m.rule.check, subjectOf(m.subject))
}

func (m *mismatch) key() string { return string(m.name().Check) + ": " + m.cause }

// differenceOf returns the mismatch for a difference in the state after the old log.
func (x *exchange) differenceOf(r *upgradeRule, d image.Difference) *mismatch {
	table, _, _ := strings.Cut(areaOf(d), "[*]")
	return &mismatch{rule: r, subject: areaOf(d), cause: table, script: x.oldLog(),
		lines: []string{x.differenceText(r, PathText(d.Path), d)}}
}

func (p *pair) differenceText(r *upgradeRule, place string, d image.Difference) string {
	before, after := d.Sides()
	if isKey := d.After == nil && strings.HasSuffix(d.Path, "["+before+"]"); isKey {
		before = "present"
	}
	return p.withoutFolders(fmt.Sprintf("%s: %s %s, %s %s", place, before, r.sides[0], after, r.sides[1]))
}

// failureOf returns the mismatch for a failure of a version after the old log.
func (x *exchange) failureOf(v *version, r *upgradeRule, f *failure) *mismatch {
	return &mismatch{rule: r, subject: cmp.Or(f.function, f.method), cause: v.name + " " + f.method + atClause(f.stack),
		failure: v.failureText(f), isCrash: !f.isError(), unsetField: f.unsetField, script: x.oldLog()}
}

// add adds a mismatch, and reports whether it counts.
func (x *exchange) add(m *mismatch) bool {
	// The directive for a violation also covers that change at an unusual entry.
	accepted := x.ledger.options.Accepted
	if x.loss() != nil || accepted.Accepts(m.name()) || accepted.Accepts(accept.In(m.rule.check, m.name().Subject)) {
		return false
	}

	m.isViolation = !m.rule.onlyWarns && !m.isUnusual || m.rule.stage == inRollback && x.ledger.failOnRollback
	if m.unsetField != "" && m.isViolation {
		m.isViolation = false
		if m.rule.stage == inRollback {
			x.ledger.undecided("in a rollback, " + metadata.UnsetCaveat(m.unsetField))
		}
	}
	m.answers = x.original.answers
	m.exchange = x
	x.found = append(x.found, m)
	return true
}

func (x *exchange) has(r *upgradeRule) bool {
	return slices.ContainsFunc(x.found, func(m *mismatch) bool { return m.rule == r })
}

// withOthers returns m and the other differences that its shrunk log shows. They are likely to have one cause.
func (m *mismatch) withOthers() []*mismatch {
	all := []*mismatch{m}
	for _, other := range m.exchange.found {
		isAlike := other.isViolation == m.isViolation && (other.rule == m.rule || m.isViolation)
		isThere := other.rule.stage == m.rule.stage && len(other.script.entries) == len(m.script.entries)
		if other != m && isAlike && isThere {
			all = append(all, other)
		}
	}

	// A lost row needs no line for each of its fields.
	return slices.DeleteFunc(slices.Clone(all), func(part *mismatch) bool {
		name := part.name()
		return part != m && slices.ContainsFunc(all, func(whole *mismatch) bool {
			return whole.cause == part.cause && whole.name() != name && whole.name().Covers(name)
		})
	})
}

// describe tells mismatches with one cause to the user.
func (p *pair) describe(all []*mismatch) *Violation {
	m := all[0]
	v := &Violation{Problem: Upgrades, Key: m.key(), Headline: headlineOf(all), Steps: p.steps(m),
		Advice: []string{m.rule.advice}, Log: logOf(m.script, p.old.job.clock), IsCrash: m.isCrash}
	v.Log.Name = p.old.job.name
	v.Log.Places = &Places{Snapshot: m.script.cut, Persist: m.script.cut}
	if m.rule.stage == inRollback {
		v.Problem = Rollbacks
	}
	if m.unsetField != "" {
		v.Advice = []string{metadata.UnsetAdvice(m.unsetField)}
	} else if m.isUnusual {
		v.Advice = []string{unusualAdvice}
	} else if m.hint != "" && !m.exchange.has(dataIsLost) {
		v.Advice = append(v.Advice, m.hint)
	}

	// Each field gets a line before any gets its second.
	var subjects, further []string
	for _, one := range all {
		v.Findings = appendNew(v.Findings, one.name())
		v.areas = appendNew(v.areas, one.cause, cmp.Or(one.alias, one.cause))
		if !slices.Contains(subjects, one.subject) {
			subjects = append(subjects, one.subject)
			v.Differences = append(v.Differences, one.lines...)
		} else if one.rule == m.rule {
			further = append(further, one.lines...)
		}
	}
	v.Differences = appendNew(v.Differences, further...)
	v.Differences = v.Differences[:min(len(v.Differences), shownDifferences)]

	for i := range m.script.entries {
		if p.isGenerated(m.script, i) {
			v.Generated = append(v.Generated, script{entries: m.script.entries[:i+1]}.commands())
		}
	}
	return v
}

// isGenerated reports whether no test has the entry at a position. Only the old version's count before the upgrade.
func (p *pair) isGenerated(s script, at int) bool {
	e := s.entries[at]
	return p.ledger.isGenerated(e) && (at < s.cut || p.ledger.newer.isGenerated(e))
}

func headlineOf(all []*mismatch) string {
	m := all[0]
	if m.failure != "" {
		return m.rule.headline + ": " + m.failure
	}

	var subjects []string
	for _, one := range all {
		subjects = appendNew(subjects, one.subject)
	}
	const shown = 3
	return m.rule.headline + ", in " + firstOf(subjects, shown, ", ")
}

// steps tells the script of a mismatch.
func (p *pair) steps(m *mismatch) (steps []Step) {
	s := m.script
	for i := range s.cut {
		steps = append(steps, p.old.entrySteps(s, i, m.answers[i])...)
	}
	upgrade := Step{Text: "the new version replays these entries of the old one"}
	if m.rule.stage == inOldLog {
		return append(steps, upgrade)
	}

	if !m.exchange.hasOnlyLog {
		upgrade.Text = "Snapshot() in the old version, and Restore(…) in the new one"
	}
	steps = append(steps, upgrade)
	for i := s.cut; i < len(s.entries); i++ {
		steps = append(steps, p.new.entrySteps(s, i, nil)...)
	}
	if m.rule.stage == inRollback {
		steps = append(steps, Step{Text: "Snapshot() in the new version, and Restore(…) in the old one"})
	}
	return steps
}

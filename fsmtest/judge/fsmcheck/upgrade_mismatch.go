package fsmcheck

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/policy"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
)

// mismatch is a finding about two versions.
type mismatch struct {
	rule     *upgradeRule
	severity policy.Severity
	// isUnusual is set if it needs an entry that no old server may have proposed.
	isUnusual bool
	// isAtNewCommand is policy.NewCommand, and isDifference is Violation.IsUpgradeDifference.
	isAtNewCommand, isUpgradeDifference bool

	// subject is the field, the function or the kind of command.
	subject string
	// difference is zero unless it is a field of the state.
	difference image.Difference
	// cause is the same for all signs of one defect, such as the fields of a table. So is alias, unless it is "".
	cause, alias string
	// failureText describes a call that has failed, and lines the values that differ.
	failureText string
	lines       []string
	// failedCall is that call, and runner that of its version. Both are nil for a difference.
	failedCall *session.Failure
	runner     *runner
	// unsetField is that of the failure. Unless it is "", the mismatch only warns.
	unsetField string
	// hint is further advice, or "".
	hint string

	// script shows it, and replies has the old version's replies before the upgrade.
	script  script
	replies map[int]session.Reply
	// trial has found it.
	trial *upgradeTrial
}

func (m *mismatch) unusualIf(is bool) *mismatch {
	m.isUnusual = is
	return m
}

func (m *mismatch) isViolation() bool { return m.severity == policy.Violation }

func (m *mismatch) failsUpgrade() bool { return m.isViolation() && m.rule.stage != inRollback }

// changesEffect reports whether m is a warning that leaves the upgrade undecided.
func (m *mismatch) changesEffect() bool {
	return m.rule == effectDiffers && m.severity == policy.Undecided
}

// acceptName returns the name by which a directive accepts m.
func (m *mismatch) acceptName() accept.Finding {
	if m.isUnusual {
		return accept.In(accept.UnusualEntry, subjectOf(m.subject))
	}
	return accept.In(m.rule.check, subjectOf(m.subject))
}

// key tells differences apart from other warnings, so that a harmless one with the same cause does not hide them.
func (m *mismatch) key() defectKey {
	if m.isUpgradeDifference {
		return defectKey{check: string(m.acceptName().Check), area: m.cause + ", between the versions"}
	}
	return defectKey{check: string(m.acceptName().Check), area: m.cause}
}

// differenceOf returns the mismatch for a difference in the state after the old log.
func (x *upgradeTrial) differenceOf(r *upgradeRule, d image.Difference) *mismatch {
	table, _, _ := strings.Cut(areaOf(d), "[*]")
	return &mismatch{rule: r, subject: areaOf(d), difference: d, cause: table, script: x.oldLog(),
		lines: []string{x.differenceText(r, PathText(d.Path), d)}}
}

func (p *versionPair) differenceText(r *upgradeRule, place string, d image.Difference) string {
	before, after := d.Sides()
	if isKey := d.After == nil && strings.HasSuffix(d.Path, "["+before+"]"); isKey {
		before = "present"
	}
	return p.withoutFolders(fmt.Sprintf("%s: %s %s, %s %s", place, before, r.sides[0], after, r.sides[1]))
}

// failureOf returns the mismatch for a failure of a version after the old log.
func (x *upgradeTrial) failureOf(v *version, r *upgradeRule, f *session.Failure) *mismatch {
	return &mismatch{rule: r, subject: cmp.Or(f.Response.Function, f.Method), script: x.oldLog(),
		cause: v.name + " " + f.Method + atClause(f), failureText: v.failureText(f),
		failedCall: f, runner: v.runner, unsetField: v.program.UnsetField(&f.Response)}
}

// add adds a mismatch, and reports whether it counts.
func (x *upgradeTrial) add(m *mismatch) bool {
	// The directive for a violation also covers that change at an unusual entry.
	accepted := x.options.Accepted
	isAcceptedIn := func(c accept.Check) bool {
		isNamed := func(area string) bool { return accepted.Accepts(accept.In(c, subjectOf(area))) }
		return isNamed(m.subject) || slices.ContainsFunc(aliasesOf(m.difference), isNamed) ||
			AcceptsDeclared(accepted, c, m.difference)
	}
	if x.abandoned() != nil || isAcceptedIn(m.acceptName().Check) || isAcceptedIn(m.rule.check) {
		return false
	}
	if x.start != nil && slices.ContainsFunc(x.start.acceptedAs(m), isAcceptedIn) {
		return false
	}

	m.severity = x.severityOf(m, x.search.failOnDifferences)
	m.isUpgradeDifference = x.severityOf(m, true) == policy.Violation && x.severityOf(m, false) == policy.Warning
	if m.severity == policy.Undecided && m.unsetField != "" {
		x.ledger.undecided("in a rollback, " + metadata.UnsetCaveat(m.unsetField))
	}
	m.replies = x.oldRun.Replies
	m.trial = x
	x.found = append(x.found, m)
	return true
}

func (x *upgradeTrial) severityOf(m *mismatch, failOnDifferences bool) policy.Severity {
	return policy.Classify(policy.Observation{Subject: policy.Upgrade, Facts: policy.Facts{
		policy.Advisory:          m.rule.onlyWarns,
		policy.ChangedEffect:     m.rule == effectDiffers,
		policy.InRollback:        m.rule.stage == inRollback,
		policy.DoubtfulStart:     x.start != nil && x.start.isDoubtful,
		policy.FailOnRollback:    x.search.failOnRollback,
		policy.FailOnDifferences: failOnDifferences,
		policy.Provisional:       m.difference.Provisional,
		policy.UnusualEntry:      m.isUnusual,
		policy.NewCommand:        m.isAtNewCommand,
		policy.UnsetField:        m.unsetField != "",
	}})
}

func (x *upgradeTrial) has(r *upgradeRule) bool {
	return slices.ContainsFunc(x.found, func(m *mismatch) bool { return m.rule == r })
}

// withOthers returns m and the other differences that its shrunk log shows. They are likely to have one cause.
func (m *mismatch) withOthers() []*mismatch {
	all := []*mismatch{m}
	for _, other := range m.trial.found {
		isAlike := other.isViolation() == m.isViolation() && (other.rule == m.rule || m.isViolation())
		isThere := other.rule.stage == m.rule.stage && len(other.script.Entries) == len(m.script.Entries)
		if other != m && isAlike && isThere {
			all = append(all, other)
		}
	}

	// A lost row needs no line for each of its fields.
	return slices.DeleteFunc(slices.Clone(all), func(part *mismatch) bool {
		name := part.acceptName()
		return part != m && slices.ContainsFunc(all, func(whole *mismatch) bool {
			return whole.cause == part.cause && whole.acceptName() != name && whole.acceptName().Covers(name)
		})
	})
}

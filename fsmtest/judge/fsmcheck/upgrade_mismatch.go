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

// mismatch is a finding of an upgrade: a way in which the old and the new version of a machine disagree. It is either a
// call that fails, or a difference in a reply or a state. The trial that finds it classifies it with package policy.
type mismatch struct {
	rule     *upgradeRule
	severity policy.Severity
	// isUnusual is set if the mismatch needs an entry that no old server may have proposed.
	isUnusual bool
	// isAtNewCommand is set if that entry is of a kind that only the new version knows.
	isAtNewCommand bool
	// isUpgradeDifference is set if the mismatch is a violation with Upgrade.FailOnDifferences, and a warning without.
	isUpgradeDifference bool

	// subject names the field, the function or the kind of command, as a //lockstep:accept directive does.
	subject string
	// difference is zero unless the mismatch is in a field of the state.
	difference image.Difference
	// cause is the same for all signs of one defect, such as all columns of a table.
	cause string
	// alias is a second such name, or "". For example, one new validation may refuse several kinds of command.
	alias string
	// failureText describes the call that has failed, or is "".
	failureText string
	// lines show the values that differ.
	lines []string
	// failedCall is the call that has failed. It is nil for a difference.
	failedCall *session.Failure
	// runner belongs to the version whose call has failed. It is nil for a difference.
	runner *runner
	// unsetField names the field that has caused a panic, if that is nil only because the machine's creation was
	// guessed. Unless it is "", the mismatch is no violation.
	unsetField string
	// hint is further advice, or "".
	hint string

	// script has the entries that show the mismatch.
	script script
	// replies has the old version's replies to the entries before the upgrade.
	replies map[int]session.Reply
	// trial is the trial that has found the mismatch.
	trial *upgradeTrial
}

func (m *mismatch) unusualIf(is bool) *mismatch {
	m.isUnusual = is
	return m
}

func (m *mismatch) isViolation() bool { return m.severity == policy.Violation }

// failsUpgrade reports whether m is a violation of the upgrade itself, and not of a rollback.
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

// key identifies the defect of m. A mismatch with isUpgradeDifference has a key of its own, so that a harmless warning
// with the same cause does not hide it.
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

// differenceText returns the line of a report that shows the two values at a place.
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

// add sets the severity of a mismatch, and adds it to the trial. It adds nothing and returns false if a directive
// accepts the mismatch, or the log is abandoned.
func (x *upgradeTrial) add(m *mismatch) bool {
	// The directive for the rule's own check also covers the same mismatch at an unusual entry.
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
		policy.InLevelDB:         m.difference.InLevelDB,
		policy.UnusualEntry:      m.isUnusual,
		policy.NewCommand:        m.isAtNewCommand,
		policy.UnsetField:        m.unsetField != "",
	}})
}

func (x *upgradeTrial) has(r *upgradeRule) bool {
	return slices.ContainsFunc(x.found, func(m *mismatch) bool { return m.rule == r })
}

// withOthers returns m, and the similar mismatches that its trial has found at the same entry. They are likely to have
// one cause, and share a report.
func (m *mismatch) withOthers() []*mismatch {
	all := []*mismatch{m}
	for _, other := range m.trial.found {
		isAlike := other.isViolation() == m.isViolation() && (other.rule == m.rule || m.isViolation())
		isThere := other.rule.stage == m.rule.stage && len(other.script.Entries) == len(m.script.Entries)
		if other != m && isAlike && isThere {
			all = append(all, other)
		}
	}

	// If a whole row is lost, its fields need no mention of their own.
	return slices.DeleteFunc(slices.Clone(all), func(part *mismatch) bool {
		name := part.acceptName()
		return part != m && slices.ContainsFunc(all, func(whole *mismatch) bool {
			return whole.cause == part.cause && whole.acceptName() != name && whole.acceptName().Covers(name)
		})
	})
}

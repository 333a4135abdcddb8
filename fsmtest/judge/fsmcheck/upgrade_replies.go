package fsmcheck

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/session"
	"github.com/lockstep-raft/lockstep/goprogram/gosource/ordered"
	"github.com/lockstep-raft/lockstep/goprogram/module/accept"
)

// This file compares the replies of Apply in an upgrade. The old log, which is the script before its SnapshotAt, runs
// on both versions: there, the outcome of each entry (accepted or refused) must agree, and other changes of a reply
// only warn. The later entries run on two machines of the new version, whose whole replies must agree.

// compareOutcomes compares the replies of the two versions to the old log. It returns the position of the first entry
// that only one version refuses or knows, or -1.
func (x *upgradeTrial) compareOutcomes() int {
	for i, e := range x.oldLog().Entries {
		before, after := x.oldRun.Replies[i].Value, x.newRun.Replies[i].Value
		if e.IsConfiguration() || before == nil || after == nil {
			continue
		}

		// A generator also tries unknown numbers and names of commands, and the new version may have given one of them
		// a meaning. No old server has sent that command, so it is no mismatch.
		isNew := x.isNewCommand(i, x.newRun.Replies[i])
		if isNew && x.inputs.IsGenerated(e) {
			if !x.oldRun.Replies[i].IsRejected {
				x.ledger.caveat("generated old logs had no " + x.new.kindOf(e, x.newRun.Replies[i]) +
					", which seems to be a new kind of command")
			}
			return i
		}

		refusal := x.oneSidedRefusal(i, x.oldRun, x.newRun)
		isValid := x.search.isValid(e)

		// A reply such as false may be an answer and no refusal, so it is no evidence for a violation. If it is a real
		// refusal, the states will differ.
		if refusal == nil || (!isExplicitError(refusal) && (isValid || (!isNew && x.failsOnUnusual(i)))) {
			x.compareReplyValues(i)
			continue
		}

		if !x.isNoise(outcomeGroup(e), image.Difference{}) {
			m := x.outcomeAt(i, x.oldRun, x.newRun)
			m.isAtNewCommand = isNew
			x.add(m.unusualIf(!isValid || x.hasUntestedEntry(m.script)))
		}
		return i
	}
	return -1
}

// failsOnUnusual reports whether a changed outcome of an old entry is a violation even if no old server may have
// proposed that entry.
func (x *upgradeTrial) failsOnUnusual(at int) bool {
	kind := x.old.kindOf(x.script.Entries[at], x.oldRun.Replies[at])
	return x.search.failOnDifferences && !x.options.Accepted.Accepts(accept.In(accept.UnusualEntry, kind))
}

// isNewCommand reports whether an entry of the old log is of a kind that only the new version knows. reply is that of
// the new version.
func (x *upgradeTrial) isNewCommand(at int, reply session.Reply) bool {
	e, oldKinds := x.script.Entries[at], x.old.program.Kinds
	isNew := func(k int) bool { return !slices.Contains(oldKinds, x.new.program.Kinds[k]) }
	return len(oldKinds) > 0 && len(x.old.program.KindsOf(e, x.oldRun.Replies[at].Kinds)) == 0 &&
		slices.ContainsFunc(x.new.program.KindsOf(e, reply.Kinds), isNew)
}

// outcomeGroup returns the imageKey.group for the outcome of an entry.
func outcomeGroup(e entry) string { return fmt.Sprint("outcome ", e.Index) }

// replyGroup returns the imageKey.group for the reply to an entry.
func replyGroup(e entry) string { return fmt.Sprint("reply ", e.Index) }

// oneSidedRefusal returns the reply of the run that has refused an entry, if the other run has accepted it. Otherwise
// it returns nil.
func (x *upgradeTrial) oneSidedRefusal(at int, a, b *runResult) *image.Image {
	e := x.script.Entries[at]
	first, second := a.Replies[at].IsRejected, b.Replies[at].IsRejected
	x.observe(outcomeGroup(e), "", image.NewLeaf(image.Leaf, strconv.FormatBool(first), false),
		image.NewLeaf(image.Leaf, strconv.FormatBool(second), false))

	switch {
	case first == second:
		return nil
	case first:
		return a.Replies[at].Value
	}
	return b.Replies[at].Value
}

// isExplicitError reports whether a reply is an error, or has a field that reports one. False or a text may be an
// ordinary answer.
func isExplicitError(reply *image.Image) bool {
	return reply.IsError() || (reply.Form == image.Record && session.IsRejection(reply))
}

// outcomeAt returns the mismatch of an entry that one version has refused.
func (x *upgradeTrial) outcomeAt(at int, old, new *runResult) *mismatch {
	kind := x.old.kindOf(x.script.Entries[at], old.Replies[at])
	m := &mismatch{rule: outcomeChanges, subject: kind, script: x.script.UpTo(at + 1),
		cause: "outcome of " + kind, alias: "refusal " + withoutValues(x.oneSidedRefusal(at, old, new).String())}
	m.lines = []string{x.differenceText(m.rule, replyPlace(x.script, at, ""),
		image.Difference{Before: old.Replies[at].Value, After: new.Replies[at].Value})}
	return m
}

var valueInError = regexp.MustCompile(`\\".*?\\"|\d+`)

// withoutValues returns the text of a refusal without the names and numbers in it.
func withoutValues(text string) string { return valueInError.ReplaceAllString(text, "") }

// compareReplyValues warns of a value that both versions' replies to an entry have, with different contents. The
// replies' types may differ.
func (x *upgradeTrial) compareReplyValues(at int) {
	group := replyGroup(x.script.Entries[at])
	before, after := x.normalize(x.oldRun.Replies[at].Value), x.normalize(x.newRun.Replies[at].Value)
	x.observe(group, "", before, after)

	image.EachValue(before, after, func(d image.Difference) {
		differs := d.After != nil && d.After.Form == d.Before.Form && d.After.Text != d.Before.Text
		if differs && !x.isNoise(group, d) && !x.has(replyChanges) {
			x.add(&mismatch{rule: replyChanges, subject: accept.Replies, cause: "changed reply",
				script: x.script.UpTo(at + 1),
				lines:  []string{x.differenceText(replyChanges, replyPlace(x.script, at, d.Path), d)}})
		}
	})
}

// compareLaterReplies compares the replies to the later entries between two machines of the new version: upgraded has
// restored the old snapshot, and control the new version's own. It reports whether it has added a mismatch.
func (x *upgradeTrial) compareLaterReplies(upgraded, control *runResult) bool {
	for i := x.script.SnapshotAt; i < len(x.script.Entries); i++ {
		e := x.script.Entries[i]
		if e.IsConfiguration() || upgraded.Replies[i].Value == nil || control.Replies[i].Value == nil {
			continue
		}

		m := &mismatch{rule: repliesDiffer, subject: accept.Replies, cause: accept.Replies}
		a, b := x.normalize(upgraded.Replies[i].Value), x.normalize(control.Replies[i].Value)
		for _, d := range x.differences(replyGroup(e), laterRole, a, b) {
			if !x.isReencoded(d) {
				m.lines = append(m.lines, x.differenceText(m.rule, replyPlace(x.script, i, d.Path), d))
			}
		}
		if m.lines != nil {
			m.script = x.script.UpTo(i + 1)
			return x.add(m)
		}
	}
	return false
}

// tryLaterEntriesOnOld gives the later entries to the old version, as a new leader would in a rolling upgrade. Only the
// server knows whether it holds such entries back, so no outcome is a violation.
func (x *upgradeTrial) tryLaterEntriesOnOld(upgraded *runResult) {
	if x.skipsNewEntries {
		return
	}
	from := x.script.SnapshotAt
	if x.hasOnlyLog {
		from = 0
	}
	old := x.runFrom(x.old, x.oldRun.Final, from, len(x.script.Entries))
	if f := old.failure; f.Is(session.Hang) {
		x.skipsNewEntries = true
		x.ledger.caveat("the old version got no further entries after the upgrade, since it hung")
	}

	// Find the first entry at which the old version fails, or that only one version refuses.
	for i := x.script.SnapshotAt; i < len(x.script.Entries) && x.abandoned() == nil; i++ {
		e := x.script.Entries[i]
		hasFailed := old.failure.IsAtEntry() && old.failure.At == i
		if e.IsConfiguration() ||
			(!hasFailed && (old.Replies[i].Value == nil || x.oneSidedRefusal(i, old, upgraded) == nil)) {
			continue
		}

		switch us := x.search; {
		case us.isValid(e): // compareOutcomes judges old entries
		case !upgraded.Replies[i].IsRejected:
			kind := x.new.kindOf(e, upgraded.Replies[i])
			us.update(func() { us.refusedByOld = ordered.Add(us.refusedByOld, kind) })
		case !hasFailed && isExplicitError(upgraded.Replies[i].Value):
			m := x.outcomeAt(i, old, upgraded)
			m.rule = newIsStricter
			x.add(m)
		}
		return // the states differ from here on
	}
}

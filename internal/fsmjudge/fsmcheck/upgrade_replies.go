package fsmcheck

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/fsmjudge/session"
	"github.com/lockstep-raft/lockstep/internal/goprogram/accept"
)

// compareOutcomes compares the replies of the two versions to the old log. It returns the position of the first entry
// that only one of them refuses, or -1.
func (x *exchange) compareOutcomes() int {
	for i, e := range x.oldLog().entries {
		before, after := x.original.answers[i], x.replayed.answers[i]
		if e.membership || before == nil || after == nil {
			continue
		}

		refusal := x.onlyRefusal(i, x.original, x.replayed)
		isValid := x.ledger.isValid(e)

		// A refusal that is only guessed is no evidence. If it is real, the states differ.
		if refusal == nil || isValid && !statesError(refusal) {
			x.compareWording(i)
			continue
		}

		if !x.isNoise(outcomeGroup(e), image.Difference{}) {
			m := x.outcomeAt(i, x.original, x.replayed)
			x.add(m.unusualIf(!isValid || x.hasUntested(m.script)))
		}
		return i
	}
	return -1
}

func outcomeGroup(e entry) string { return fmt.Sprint("outcome ", e.index) }
func replyGroup(e entry) string   { return fmt.Sprint("reply ", e.index) }

// onlyRefusal returns the reply of the run that has refused an entry, if the other has not.
func (x *exchange) onlyRefusal(at int, a, b *result) *image.Image {
	e := x.script.entries[at]
	first, second := a.applied[e.index].failed, b.applied[e.index].failed
	x.observe(outcomeGroup(e), "", image.NewLeaf(image.Leaf, strconv.FormatBool(first), false),
		image.NewLeaf(image.Leaf, strconv.FormatBool(second), false))

	switch {
	case first == second:
		return nil
	case first:
		return a.answers[at]
	}
	return b.answers[at]
}

// statesError reports whether a reply is an error, or has a field that reports one. False or a text may be an answer.
func statesError(reply *image.Image) bool {
	return reply.IsError() || reply.Form == image.Record && session.IsRejection(reply)
}

// outcomeAt returns the mismatch of an entry that one version has refused.
func (x *exchange) outcomeAt(at int, old, new *result) *mismatch {
	kind := x.old.kindOf(x.script.entries[at], old)
	m := &mismatch{rule: outcomeChanges, subject: kind, script: x.script.upTo(at + 1),
		cause: "outcome of " + kind, alias: "refusal " + withoutValues(x.onlyRefusal(at, old, new).String())}
	m.lines = []string{x.differenceText(m.rule, x.script.replyPlace(at, ""),
		image.Difference{Before: old.answers[at], After: new.answers[at]})}
	return m
}

var valueInError = regexp.MustCompile(`\\".*?\\"|\d+`)

// withoutValues returns the text of a refusal without the names and numbers in it.
func withoutValues(text string) string { return valueInError.ReplaceAllString(text, "") }

// compareWording warns of a value that both versions' replies have, with other contents. Their types may differ.
func (x *exchange) compareWording(at int) {
	group := replyGroup(x.script.entries[at])
	before, after := x.portable(x.original.answers[at]), x.portable(x.replayed.answers[at])
	x.observe(group, "", before, after)

	image.EachValue(before, after, func(d image.Difference) {
		differs := d.After != nil && d.After.Form == d.Before.Form && d.After.Text != d.Before.Text
		if differs && !x.isNoise(group, d) && !x.has(replyChanges) {
			x.add(&mismatch{rule: replyChanges, subject: accept.Replies, cause: "changed reply", script: x.script.upTo(at + 1),
				lines: []string{x.differenceText(replyChanges, x.script.replyPlace(at, d.Path), d)}})
		}
	})
}

// compareLaterReplies reports whether the two machines of the new version have replied differently after the upgrade.
func (x *exchange) compareLaterReplies(upgraded, control *result) bool {
	for i := x.script.cut; i < len(x.script.entries); i++ {
		e := x.script.entries[i]
		if e.membership || upgraded.answers[i] == nil || control.answers[i] == nil {
			continue
		}

		m := &mismatch{rule: repliesDiffer, subject: accept.Replies, cause: accept.Replies}
		a, b := x.portable(upgraded.answers[i]), x.portable(control.answers[i])
		for _, d := range x.differences(replyGroup(e), laterRole, a, b) {
			if !x.isReencoded(d) {
				m.lines = append(m.lines, x.differenceText(m.rule, x.script.replyPlace(i, d.Path), d))
			}
		}
		if m.lines != nil {
			m.script = x.script.upTo(i + 1)
			return x.add(m)
		}
	}
	return false
}

// tryOnOld gives the later entries to the old version, as a new leader would in a rolling upgrade. Only the server
// knows whether it holds them back, so no outcome is a violation.
func (x *exchange) tryOnOld(upgraded *result) {
	if x.skipsNewEntries {
		return
	}
	from := x.script.cut
	if x.hasOnlyLog {
		from = 0
	}
	old := x.runFrom(x.old, x.original.saved(), from, len(x.script.entries))
	if f := old.failure; f != nil && f.hasHung {
		x.skipsNewEntries = true
		x.ledger.caveat("the old version got no further entries after the upgrade, since it hung")
	}

	for i := x.script.cut; i < len(x.script.entries) && x.loss() == nil; i++ {
		e := x.script.entries[i]
		hasFailed := old.failure.isAtEntry() && old.failure.entry == i
		if e.membership || !hasFailed && (old.answers[i] == nil || x.onlyRefusal(i, old, upgraded) == nil) {
			continue
		}

		switch l := x.ledger; {
		case l.isValid(e): // compareOutcomes judges old entries
		case !upgraded.applied[e.index].failed:
			kind := x.new.kindOf(e, upgraded)
			l.update(func() { l.refusedByOld = appendNew(l.refusedByOld, kind) })
		case !hasFailed && statesError(upgraded.answers[i]):
			m := x.outcomeAt(i, old, upgraded)
			m.rule = newIsStricter
			x.add(m)
		}
		return // the states differ from here on
	}
}

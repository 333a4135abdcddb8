package fsmcheck

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/image"
	"github.com/lockstep-raft/lockstep/internal/goprogram/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

const shownDifferences = 5

// describe tells a finding to the user.
func (rn *runner) describe(f *finding) *Violation {
	v := &Violation{Problem: f.problem(), Key: f.key(), Headline: rn.headline(f), Line: f.trial.site.Line,
		Steps: rn.steps(f), Advice: rn.advice(f), Log: logOf(f.script, rn.job.clock), ShrunkFrom: f.generated}
	v.Log.Name = rn.job.name
	v.NeedsFailOn = f.failure != nil && f.isPanicOfEntry() && rn.ledger.options.FailOnPanics
	v.Generated = rn.ledger.generatedSteps(f.script)

	// Each area gets a line before any gets its second.
	all := append([]*finding{f}, f.beside...)
	for n := range shownDifferences {
		for _, one := range all {
			if n < len(one.differences) && len(v.Differences) < shownDifferences {
				v.Differences = append(v.Differences, rn.differenceText(one, one.differences[n]))
			}
		}
	}

	for _, one := range all {
		v.Findings = appendNew(v.Findings, one.name())
	}
	if f.failure != nil && f.failure.changed != nil {
		v.Differences = []string{rn.withoutFolder(changeText(f.failure.changed))}
	}

	// A lone value that differs beside a violation is likely part of it.
	v.areas = f.areas
	return v
}

func (f *finding) problem() Problem {
	switch {
	case f.failure == nil || !f.trial.isSingle:
		return f.trial.problem
	case strings.HasPrefix(f.failure.method, "Invariant"):
		return Invariant
	case strings.HasPrefix(f.failure.method, "AtRest"):
		return AtRest
	case f.failure.entry >= 0 && (f.failure.isPanic() || f.failure.hasHung):
		return Traps
	case f.failure.entry >= 0, f.failure.changesEntry:
		return Nondeterminism
	}
	return Snapshots
}

func (rn *runner) headline(f *finding) string {
	if f.failure != nil && f.failure.changed != nil {
		return "the result of " + f.failure.method + " shares memory with the state, and a later entry changes it"
	}
	if f.failure != nil {
		text := rn.failureText(f.failure)
		if f.trial.site.Source != 0 {
			return f.trial.headline + ": in the twin, " + text
		}
		if f.failure.hasHung && f.trial.otherSettings.dropsSnapshots {
			text += ", after a snapshot that failed or was released without Persist"
		}
		return text
	}

	areas := []string{f.area}
	for _, other := range f.beside {
		areas = appendNew(areas, other.area)
	}
	const shown = 3
	return f.trial.headline + ", in " + firstOf(areas, shown, ", ")
}

func (rn *runner) failureText(f *failure) string {
	return fmt.Sprintf("%s failed: %s%s", f.method, display.Shortened(rn.withoutFolder(f.text)), atClause(f.stack))
}

// withoutFolder replaces the name of the machine's folder, which means nothing after the search.
func (rn *runner) withoutFolder(text string) string {
	return strings.ReplaceAll(text, rn.folder(), "FOLDER")
}

func (rn *runner) differenceText(f *finding, d image.Difference) string {
	place := PathText(d.Path)
	switch f.where {
	case inAnswers:
		place = f.script.replyPlace(f.entry, d.Path)
	case inSnapshot:
		place += ", restored from the last snapshot"
	}

	before, after := d.Sides()
	return rn.withoutFolder(fmt.Sprintf("%s: %s %s, %s %s", place, before, f.check.sides[0], after, f.check.sides[1]))
}

// replyPlace names a path in the reply to the entry at a position.
func (s script) replyPlace(at int, path string) string {
	place := fmt.Sprintf("the reply to step %d", script{entries: s.entries[:at+1]}.commands())
	if path != "" {
		return PathText(path) + " in " + place
	}
	return place
}

// entrySteps tells the entry at a position, and the events before it. answer may be nil.
func (rn *runner) entrySteps(s script, at int, answer *image.Image) (steps []Step) {
	e := s.entries[at]
	if before := s.entries[max(0, at-1)]; e.term > before.term {
		steps = append(steps, Step{Text: fmt.Sprintf("a new leader, from index %d in term %d", e.index, e.term)})
	} else if e.index > before.index+1 {
		steps = append(steps, Step{Text: fmt.Sprintf("a gap from index %d to %d", before.index, e.index)})
	}
	if e.membership {
		return append(steps, Step{Text: "a change of the cluster's members"})
	}

	method := "Apply"
	if rn.facts.IsBatching {
		method = "ApplyBatch"
	}
	text := fmt.Sprintf("%s(%s)", method, rn.entryText(e))
	if answer != nil {
		text += " → " + rn.withoutFolder(answer.String())
	}
	return append(steps, Step{Number: script{entries: s.entries[:at+1]}.commands(), Text: text})
}

// steps tells the script of a finding, with the replies of the base.
func (rn *runner) steps(f *finding) (steps []Step) {
	for i := range f.script.entries {
		steps = append(steps, rn.entrySteps(f.script, i, f.base.answers[i])...)
		if f.onlyOtherFailsAt(i) {
			steps[len(steps)-1].Text += f.failureContrast()
		}
		if i+1 == f.script.cut && f.check.snapshots {
			for _, text := range f.snapshotSteps() {
				steps = append(steps, Step{Text: text})
			}
		}
	}
	return steps
}

// onlyOtherFailsAt reports whether the other side has failed at a command to which the base has replied. The failure
// of a batch does not show which of its entries is the cause.
func (f *finding) onlyOtherFailsAt(at int) bool {
	isOfOther := f.failure != nil && f.other != nil && f.failure == f.other.failure
	hasReply := f.base.answers[at] != nil && !f.script.entries[at].membership
	return isOfOther && hasReply && f.failure.entry == at && f.check.other.batch <= 1
}

// failureContrast returns the text that follows the base's reply to such a command.
func (f *finding) failureContrast() string {
	outcome := "a failure"
	if f.failure.isPanic() {
		outcome = "a panic"
	}
	return fmt.Sprintf(" %s, but %s %s", f.check.sides[0], outcome, f.check.sides[1])
}

// snapshotSteps returns the steps that the trial takes at the place of the snapshot.
func (f *finding) snapshotSteps() []string {
	s := f.script
	upTo := func(n int) int { return script{entries: s.entries[:n]}.commands() }
	const snapshot = "Snapshot()"

	switch f.check.name {
	case overwriteCheck.name:
		return []string{snapshot, fmt.Sprintf("Restore(…) into an instance that has applied up to step %d",
			upTo(len(s.lagging())))}
	case smallReadsCheck.name:
		return []string{snapshot, "Restore(…) from a reader that returns one byte at a time"}
	case meanwhileCheck.name:
		return []string{snapshot, "Persist(…) while the next steps are applied", "Restore(…), and the next steps again"}
	case failedSnapshotCheck.name:
		return []string{"Snapshot() several times: writes fail, or Release follows without Persist"}
	case failedCloseTrial.name:
		return []string{snapshot, "Persist(…) to a sink whose Close fails"}
	case installTrial.name:
		return []string{snapshot, fmt.Sprintf("on an instance that has applied up to step %d: Snapshot(), Restore(…) "+
			"of the first snapshot, Persist(…), Release()", upTo(len(s.lagging())))}
	case snapshotName:
		return []string{snapshot}
	case restartChecks[0].name:
		return []string{"a restart without a snapshot, after which raft applies the steps above again"}
	case restartChecks[1].name:
		return []string{snapshot, fmt.Sprintf("a restart after step %d, and Restore(…)", upTo(s.late))}
	case skippedRestoreName:
		return []string{snapshot, fmt.Sprintf("a restart after step %d, without Restore", upTo(s.late))}
	}
	return []string{snapshot, "Restore(…) into a new instance"}
}

// shownEntry limits the text of an entry, in bytes.
const shownEntry = 400

// entryText returns an entry as a Go value if its format is known, and else as text.
func (rn *runner) entryText(e entry) (text string) {
	if rn.program.Describe != nil {
		text = rn.program.Describe(e.data)
	}
	if text == "" && json.Valid(e.data) {
		text = strings.TrimSpace(string(e.data))
	}
	if text == "" {
		text = strconv.Quote(string(e.data))
	}

	text = display.Truncated(text, shownEntry)
	if len(e.extensions) > 0 {
		text += ", Extensions: " + display.Shortened(strconv.Quote(string(e.extensions)))
	}
	return text
}

func (rn *runner) advice(f *finding) (advice []string) {
	switch {
	case f.failure != nil && f.failure.unsetField != "":
		return []string{metadata.UnsetAdvice(f.failure.unsetField)}
	case f.problem() == Traps && f.failure.hasHung:
		return []string{"Every replica would stop at such an entry. An earlier call may have returned with a lock held."}
	case f.problem() == Traps:
		return []string{"Every replica would stop at such an entry, and again at each start. " + f.panicAdvice()}
	case f.failure != nil && f.failure.changesEntry:
		return []string{"Raft still owns the entry: a LogCache or a store in memory sends it to followers that lag. " +
			"Copy the bytes before you change them."}
	case f.failure != nil && f.failure.method == closeMethod:
		return []string{"The file is flushed and synced in its first Close, and raft's own Close then returns nil. " +
			"Return that error, or leave the closing to raft."}
	case f.failure != nil && f.failure.hasHung && f.trial.otherSettings.dropsSnapshots:
		return []string{"Raft skips Persist while a change of members is under way, or if it cannot create the file. " +
			"Persist may fail too. Only Release is always called, so unlock there."}
	case f.failure != nil && !f.check.alwaysExplain && !f.check.note:
		return nil
	case f.trial == meanwhileTrial && f.where == inMemory && f.class == warning:
		return []string{"Applying those entries again did no harm, and Persist may hold a lock."}
	}

	advice = []string{f.check.reason}
	if f.where == unseen {
		return append(advice, "Memory shows no difference, so the state is in a file or a store that cannot be read.")
	}

	// Snapshots hold a field that only a large state loses, and any that the second judge fails.
	isSaved := f.class == violation && (rn.job.seeds != nil || rn.ledger.options.Supplements)
	if isSaved || !f.mayBeLocal() {
		return advice
	}

	var names []string
	for _, one := range append([]*finding{f}, f.beside...) {
		if one.failure != nil || one.where == inAnswers {
			continue
		}
		if name := cmp.Or(variableOf(one.differences[0]), one.differences[0].Field); name != "" {
			names = appendNew(names, name)
		}
	}
	if len(names) > 0 {
		// Being a cache is no excuse: Restore may have left it stale.
		advice = append(advice, "If it may differ between replicas, and no client can tell, write "+
			rn.ledger.placeOfDirectives()+":", "  //lockstep:local "+strings.Join(names, " "))
	}
	return advice
}

func (f *finding) panicAdvice() string {
	if f.script.entries[f.failure.entry].membership {
		return "Raft also gives the machine each change of members, whose Type is LogConfiguration."
	}
	if !f.isOvertaken {
		return "The server may never propose it there."
	}

	place := "as the first entry"
	if n := (script{entries: f.script.entries[:f.succeedsAfter]}).commands(); n > 0 {
		place = fmt.Sprintf("after step %d", n)
	}
	return "It succeeds " + place + ", so other entries can overtake a check before proposing. Return an error."
}

func (l *ledger) placeOfDirectives() string {
	if l.options.Supplements {
		return "in a file with //go:build lockstep"
	}
	return "beside lockstepFSM"
}

// effect says what the trial has found of a field, as the end of a sentence about that.
func (t *trial) effect() string {
	switch {
	case t.site.Source != 0:
		return strings.TrimSuffix(fmt.Sprintf("depends on %v at %s", t.site.Source, t.site.Line), " at ")
	case t == restoreTrial:
		return "differs after Restore"
	}
	return "differs (" + t.headline + ")"
}

// mayBeLocal reports whether a directive can be the answer to a finding. It is none for data that snapshots carry, and
// would only hide the defect.
func (f *finding) mayBeLocal() bool {
	if f.other == nil || f.where == inSnapshot {
		return false
	}
	isUnsaved := f.trial == restoreTrial || f.trial.name == snapshotName || f.class != violation
	return isUnsaved || f.trial.problem == Nondeterminism && bytes.Equal(f.base.saved(), f.other.saved())
}

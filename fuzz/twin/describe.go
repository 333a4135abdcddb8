package twin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/chaos/story/record"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/fuzz/runner"
	"github.com/lockstep-raft/lockstep/fuzz/sequence"
	hooks "github.com/lockstep-raft/lockstep/goprogram/guest/twin"
	"github.com/lockstep-raft/lockstep/goprogram/module/command"
	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file turns a difference into what the user reads: one sentence of a subject and a reason, and a story with the
// calls, the differing values and advice.

// counterexample returns d as a failure of its sequence. place is the line that has read the source, or "".
func (c *Checker) counterexample(d *difference, place string) *runner.Counterexample {
	return runner.NewCounterexample(d.key, c.subjectOf(d), c.reason(d, place), d.run.traceUntil(d.at+1))
}

// subjectOf returns the subject of the sentence about d: the method that is to blame, or the program for a twin's
// warning.
func (c *Checker) subjectOf(d *difference) string {
	switch {
	case d.failure == "Snapshot" || d.failure == snapshotMutated || d.trial.overlap > 0:
		return c.Name + ".Snapshot"
	case d.key.Problem == sequence.ProblemSnapshots:
		return c.Name + ".Restore"
	case d.warning != 0:
		return c.Name
	case d.at < 0: // the twins differ before the first call
		return c.Name + "." + c.constructorName()
	}
	return c.Name + "." + c.goName(d.run.calls[d.at].export)
}

// dependence returns a phrase such as "depends on the clock (fees.go:34)". place may be "".
func dependence(d *difference, place string) string {
	if place != "" {
		place = " (" + place + ")"
	}
	return "depends on " + sourceNames[d.variation.source] + place
}

const wouldDiverge = ", so replicas behind another Raft would diverge"

// reason continues the sentence that subjectOf begins. Its cases are the warnings, then the violation of a twin, and
// then the violations of Snapshot and Restore.
func (c *Checker) reason(d *difference, place string) string {
	into := "a new instance"
	if d.trial.lag > 0 {
		into = "an instance that lags"
	}

	switch {
	case d.warning == layoutWarning:
		return "has a container whose layout " + dependence(d, place) + "; no element or reply differed"
	case d.warning == variableWarning:
		return "has a package variable that " + dependence(d, place) + "; no field or reply differed"
	case d.warning == privateWarning:
		return "has a reply with a private field that " + dependence(d, place) + "; no encoded reply differed"
	case d.warning == fieldWarning:
		return fmt.Sprintf("leaves %s different in %s; no reply showed that", topField(d.fields[0].Field), into)
	case d.key.Problem == sequence.ProblemNondeterminism:
		return dependence(d, place) + wouldDiverge
	case d.trial.overlap > 0: // calls ran between Snapshot and Persist
		return overlapReason(d)
	case d.failure == snapshotMutated: // taking the snapshot has changed the fields in d.lost
		return "changes " + joinNames(d.lost) + ", so replicas that take snapshots at different times would diverge"
	case d.laterChanges != nil: // the fields in d.lost differ only after calls that followed Restore
		return fmt.Sprintf("of a snapshot into %s changes what a later Apply stores in %s", into, joinNames(d.lost))
	case d.lost != nil: // the fields in d.lost differ directly after Restore
		return fmt.Sprintf("of a snapshot into %s leaves %s different from the original", into, joinNames(d.lost))
	case d.failure == "Snapshot": // that call has failed, and d.reply is its result
		return "fails: " + failureText(d.reply)
	case d.failure == "Restore":
		return "fails on its own snapshot in " + into + ": " + failureText(d.reply)
	case d.failure != "": // a sentence about a property that is false only after Restore
		return "breaks a property in " + into + ": " + d.failure
	}
	return fmt.Sprintf("of a snapshot into %s changes the reply of %s", into, c.goName(d.run.calls[d.at].export)) +
		wouldDiverge
}

func failureText(r *fsm.Result) string { return strings.TrimPrefix(r.Text, "canister trapped: ") }

// describe returns d as a confirmed failure, with the line to blame, its story, and the scenario for a generated Go
// test that repeats it. It runs calls again from the saved states of d.run, so the caller must not yet have released
// those states, which lets their pages be freed (see machine.mark).
func (c *Checker) describe(d *difference) (v *runner.Failure, err error) {
	var culprit hooks.Read
	if d.key.Problem == sequence.ProblemNondeterminism {
		if culprit, err = c.blame(d); err != nil {
			return nil, err
		}
	}

	f := c.counterexample(d, c.place(culprit))
	v = c.target.Describe(f)
	v.Confirmed = true
	c.addFindings(v, d, c.place(culprit))

	// The story has the calls as the original ran them. Each kind of difference then adds the other side.
	calls := d.run.calls[:d.at+1]
	s := c.story(calls)
	switch {
	case d.trial.overlap > 0:
		c.explainOverlap(s, d)
	case d.failure == snapshotMutated:
		s.Steps[len(s.Steps)-1].Changes = fieldLines(d.fields, "%s before, %s after Persist and Release")
	case d.key.Problem == sequence.ProblemSnapshots:
		err = c.explainSnapshot(s, d)
	default:
		err = c.explainTwin(s, d)
	}
	if err != nil {
		return nil, err
	}

	// Name the other fields that differ too, unless d is only latent: in memory, and shown by no reply or snapshot.
	if c.isFSM && d.latent == nil {
		s.Notes = append(s.Notes, d.otherFieldsNote()...)
	}
	s.Notes = append(s.Notes, c.getterAdvice(d)...)

	// Two warnings may be the test's own fault, and need advice on that: a panic on a nil field that the user's server
	// would have set (unsetWarning), and a type mismatch in a generated payload (payloadWarning).
	if d.warning == unsetWarning {
		s.Notes = append(s.Notes, metadata.UnsetAdvice(d.unsetField))
	}
	if d.warning == payloadWarning {
		s.Notes = append(s.Notes, command.GuessAdvice)
	}

	// The story has no steps for waits, so the account must say how many it leaves out.
	waits := 0
	for _, step := range f.Trace.Steps() {
		if step.Action == sequence.Wait {
			waits++
		}
	}
	v.Account = runner.NewAccount(s, waits)

	if v.Scenario, v.Obstacle, err = c.scenario(d, culprit); err != nil {
		return nil, err
	}
	v.Scenario.Description = f.Error()
	return v, c.target.Annotate(v)
}

// story returns the calls with their results on the original. Snapshot is a step without a number.
func (c *Checker) story(calls []call) *story.Story {
	state := record.StateOf(c.original.Explorer, []string{c.Name})
	recorder := record.New(state, record.Options{Start: c.original.start})

	number := 0
	for i := range calls {
		switch k := &calls[i]; k.export {
		case metadata.SnapshotExport:
			recorder.Add(record.Event{Time: k.time, Text: snapshotText}, nil)
		default:
			number++
			recorder.Add(record.Event{Number: number, Time: k.time, Canister: c.Name, Method: k.export, Arg: k.arg,
				Times: k.times, Result: k.result}, nil)
		}
	}

	s := recorder.Story()
	s.Start = c.printer.Constructor(c.app.Arg)
	return s
}

const snapshotText = "Snapshot()"

// resultText returns a result of a call as a story shows it.
func (c *Checker) resultText(k call, result *fsm.Result) string {
	k.result = *result
	return c.story([]call{k}).Steps[0].Result
}

// formatDiff returns a line such as "count: 1 on one replica, 2 on another". format has a verb for each value.
func formatDiff(path, one, other, format string) string {
	return display.Shortened(fmt.Sprintf("%s: "+format, path, cmp.Or(one, "absent"), cmp.Or(other, "absent")))
}

// fieldLines returns a line of formatDiff for each change.
func fieldLines(changes []gostate.Change, format string) (lines []string) {
	for _, change := range changes {
		lines = append(lines, formatDiff(cmp.Or(change.Path, "state"), change.Before, change.After, format))
	}
	return lines
}

// replyLines returns the lines for the differing replies of d. shown is the original's reply as the story has it. If
// both replies read alike there, the lines have d.omitted: the differences in parts that a message leaves out, such as
// unexported fields. Without those, they have excerpts of the whole replies.
func (c *Checker) replyLines(d *difference, shown, format string) []string {
	other := c.resultText(d.run.calls[d.at], d.reply)
	if other == shown && len(d.omitted) > 0 {
		return fieldLines(d.omitted, format)
	}
	if k := &d.run.calls[d.at]; other == shown && len(d.reply.Reply) > 0 { // both are cut before they differ
		whole := func(r *fsm.Result) string { return c.printer.WholeReply(k.export, r.Reply) }
		shown, other = excerpts(whole(&k.result), whole(d.reply))
	}
	return []string{formatDiff("the reply", shown, other, format)}
}

// excerpts returns the parts of two long texts around their first difference.
func excerpts(a, b string) (string, string) {
	const shown = 80
	if start := display.ExcerptStart(a, b, shown); start > 0 {
		a, b = "…"+a[start:], "…"+b[start:]
	}
	return display.Truncated(a, shown), display.Truncated(b, shown)
}

const usualFixes = "docs/own-raft.md lists the usual fixes."

const localAdvice = "If a field may differ between replicas, write //lockstep:local above it"

// explainTwin adds to the story s the values in which a twin differs, and advice.
func (c *Checker) explainTwin(s *story.Story, d *difference) error {
	const format = "%s on one replica, %s on another"

	// A difference after New has no call to attach to, so New becomes the only step.
	if d.at < 0 {
		s.Steps = []story.Step{{Text: cmp.Or(s.Start, "New()")}}
		s.Start = ""
	}

	last := &s.Steps[len(s.Steps)-1]
	if d.reply != nil {
		last.Changes = c.replyLines(d, last.Result, format)
	}
	last.Changes = append(last.Changes, fieldLines(d.fields, format)...)

	if c.isFSM && d.variation.source == hooks.Goroutines && d.variation.variant == hooks.LateGoroutines {
		s.Notes = append(s.Notes, "A goroutine changes the state after Apply has returned. Raft does not wait for it.")
	}
	if note := d.variation.note(); note != "" {
		s.Notes = append(s.Notes, note)
	}

	switch {
	case d.warning == privateWarning:
		s.Notes = append(s.Notes, "That is a bug only if your server passes the field on. "+localAdvice+".")
	case d.warning == variableWarning || d.inVariable:
		s.Notes = append(s.Notes, c.variableAdvice(d))
	case c.isFSM && d.warning != 0:
		s.Notes = append(s.Notes, usualFixes+" "+localAdvice+
			", or //lockstep:local TYPE.FIELD in a file with //go:build lockstep.")
	case c.isFSM && (d.reply == nil || len(d.omitted) > 0):
		s.Notes = append(s.Notes, usualFixes)
	case d.reply == nil:
		s.Notes = append(s.Notes, localAdvice+".")
	case len(d.fields) == 0 && !d.run.calls[d.at].query && !c.isFSM:
		// Only the reply of an update differs, so the method may be a query that lacks its directive.
		if reads, err := c.onlyReads(d.run.prefix(d.at + 1)); !reads || err != nil {
			return err
		}
		s.Notes = append(s.Notes, fmt.Sprintf("If %s only reads, write //lockstep:query above it: a query may list "+
			"in any order, and read the clock.", c.goName(d.run.calls[d.at].export)))
	}
	return nil
}

const restoredFormat = "%s in the original, %s after Restore"

const discardAdvice = "Restore must discard all earlier state: Raft calls it on a replica that lags."

// explainSnapshot adds to the story s a step for Restore, the values in which the restored side differs, and advice.
func (c *Checker) explainSnapshot(s *story.Story, d *difference) error {
	restore := story.Step{Text: "Restore(…) into a new instance", Changes: fieldLines(d.fields, restoredFormat)}
	if d.trial.lag > 0 {
		restore.Text = "Restore(…) into an instance that has applied " + stepsText(d.trial.lag)
	}
	if d.keptByLagging {
		// Two instances have restored the same snapshot, and the lagging one has kept some of its earlier state. So it
		// is compared with the new instance, not with the original.
		restore.Changes = fieldLines(d.fields, "%s after Restore into a new instance, %s in this one")
	}

	// Name each unusual condition of the trial, since the difference may need it.
	if d.trial.delay > 0 {
		s.Notes = append(s.Notes, fmt.Sprintf("Restore reads the clock. It ran %s after Snapshot, as after a restart.",
			roughly(d.trial.delay)))
	}
	if d.trial.zone != 0 {
		s.Notes = append(s.Notes, zoneNote(d.trial.zone))
	}
	if d.trial.shortReads {
		s.Notes = append(s.Notes,
			"Each Read in Restore returned fewer bytes than it was asked for, as an io.Reader may.")
	}
	if d.trial.saveOrder+d.trial.restoreOrder > 0 {
		s.Notes = append(s.Notes, "It shows only if Snapshot or Restore ranges over a map in another order than that "+
			"of insertion.")
	}

	last := &s.Steps[len(s.Steps)-1]
	switch {
	case d.failure == "Snapshot":
		last.Result = "error: " + display.Shortened(failureText(d.reply))
		return nil
	case d.failure == "Restore":
		restore.Result = "error: " + display.Shortened(failureText(d.reply))
	case d.reply != nil: // a later reply differs, perhaps through a field that is declared local
		last.Changes = c.replyLines(d, last.Result, restoredFormat)
		local, err := c.lostLocalFields(d)
		if err != nil {
			return err
		}
		if len(d.omitted) > 0 && len(local) == 0 {
			s.Notes = append(s.Notes, c.lossAdvice())
		}
		if len(local) > 0 {
			restore.Changes = append(restore.Changes, fieldLines(local, restoredFormat+" (local)")...)
			s.Notes = append(s.Notes, c.localReplyAdvice(&d.run.calls[d.at]))
		}
	case d.laterChanges != nil:
		if err := c.explainLaterFields(s, d, &restore); err != nil {
			return err
		}
	case d.inVariable: // a package variable that counts as state differs
		s.Notes = append(s.Notes, discardAdvice+" "+c.variableAdvice(d))
	case d.lost != nil && d.trial.lag > 0:
		s.Notes = append(s.Notes, discardAdvice)
	case d.warning != 0 && c.isFSM: // the verdict has the advice for a package variable
	case d.warning != 0 || d.lost != nil:
		s.Notes = append(s.Notes, c.lossAdvice())
	}

	// Restore follows Snapshot in the story. A long story omits its middle, which may have the snapshot, and Restore
	// then follows the omission.
	i := slices.IndexFunc(s.Steps, func(step story.Step) bool { return step.Text == snapshotText })
	if i < 0 {
		i = slices.IndexFunc(s.Steps, func(step story.Step) bool { return step.Omitted > 0 })
		restore.Text += ", of the snapshot after " + stepsText(d.trial.save)
	}
	restore.Time = time.Duration(d.trial.restoreTime(&d.run.calls[d.trial.save]) - c.original.start)
	s.Steps = slices.Insert(s.Steps, i+1, restore)

	// A failure without a reply is that of a property, which gets a step of its own.
	if d.failure != "" && d.reply == nil {
		s.Steps = append(s.Steps, story.Step{Time: s.Steps[len(s.Steps)-1].Time,
			Text: display.Shortened(d.failure) + ", but only after Restore"})
	}
	return nil
}

func stepsText(n int) string {
	if n == 1 {
		return "step 1"
	}
	return fmt.Sprintf("steps 1 to %d", n)
}

package twin

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/story"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// This file continues describe.go for the differences that only a raft.FSM has: those with an overlap (persist.go), in
// fields after later calls, and in guessed getters.

const (
	// failedBeforePersist is the difference.failure of an update that fails only because a snapshot is open.
	failedBeforePersist = "Apply before Persist"
	// failedAfterRestore is the difference.failure of an update of the overlap that fails on the restored side.
	failedAfterRestore = "Apply after Restore"
)

// overlapReason is Checker.reason for a difference with an overlap.
func overlapReason(d *difference) string {
	switch d.failure {
	case failedBeforePersist:
		return "makes a command fail that Raft applies before Persist: " + failureText(d.reply)
	case failedAfterRestore:
		return "was persisted after a later command, which then fails on the replica that restores it: " +
			failureText(d.reply)
	case "Snapshot":
		return "fails if Raft applies commands before Persist: " + failureText(d.reply)
	case "Restore":
		return "was persisted after later commands, and then cannot be restored: " + failureText(d.reply)
	}

	const live = "is no point-in-time copy: Persist reads %s while Raft applies commands"
	switch {
	case d.warning == liveWarning:
		return fmt.Sprintf(live+"; that is safe only if it holds a lock throughout", joinNames(d.lost))
	case d.isLive:
		return fmt.Sprintf(live+", and takes no lock, which is a data race", joinNames(d.lost))
	}
	return fmt.Sprintf(
		"was persisted after later commands, and a replica that restores it and applies them differs in %s",
		joinNames(d.lost))
}

// explainOverlap is explainSnapshot for a difference with an overlap.
func (c *Checker) explainOverlap(s *story.Story, d *difference) {
	t := &d.trial
	last := &s.Steps[len(s.Steps)-1]

	// The last step is the message that persists the snapshot, unless an update has failed before it.
	if d.failure != failedBeforePersist {
		last.Text = "Persist(…) of that snapshot"
	}

	if d.isLive {
		last.Changes = fieldLines(d.fields, "%s at Snapshot, %s in what Persist wrote")
	} else if d.failure != failedBeforePersist && d.failure != "Snapshot" {
		again := fmt.Sprintf("steps %d to %d", t.begin()+1, t.save)
		if t.overlap == 1 {
			again = fmt.Sprintf("step %d", t.save)
		}
		s.Steps = append(s.Steps, story.Step{Time: last.Time, Changes: fieldLines(d.fields, restoredFormat),
			Text: "Restore(…) into a new instance, which then applies " + again})
		last = &s.Steps[len(s.Steps)-1]
	}
	if d.reply != nil {
		last.Result = "error: " + display.Shortened(failureText(d.reply))
	}

	// The call of Snapshot itself is not in the run. It belongs before the first call of the overlap.
	begin := story.Step{Text: snapshotText, Time: time.Duration(d.run.calls[t.begin()-1].time - c.original.start)}
	i := slices.IndexFunc(s.Steps, func(step story.Step) bool { return step.Number > t.begin() })
	s.Steps = slices.Insert(s.Steps, max(i, 0), begin)
	s.Notes = append(s.Notes, "Raft applies commands while Persist runs. Let Snapshot copy all that a command may "+
		"change, also behind pointers, or encode the state in Snapshot.")
}

// explainLaterFields adds the fields that a call after Restore has made differ, and the likely cause.
func (c *Checker) explainLaterFields(s *story.Story, d *difference, restore *story.Step) error {
	s.Steps[len(s.Steps)-1].Changes = fieldLines(d.laterChanges, restoredFormat)
	if d.latent != nil {
		s.Notes = append(s.Notes, "Apply reads something that Restore has not set.")
		return nil
	}

	local, err := c.lostLocalFields(d)
	restore.Changes = append(restore.Changes, fieldLines(local, restoredFormat+" (local)")...)
	s.Notes = append(s.Notes, "Apply reads something that Restore has not set, such as a local field or a package "+
		"variable. Save it in Snapshot, or rebuild it in Restore.")
	return err
}

// lossAdvice returns the note for a field that Restore loses. It does not suggest //lockstep:local for a raft.FSM,
// which gets directives //lockstep:accept instead, since they hide less.
func (p *Program) lossAdvice() string {
	if p.isFSM {
		return saveFix
	}
	return saveAdvice + "."
}

// getterAdvice returns a note if d is the reply of a method that only the build has made a query.
func (p *Program) getterAdvice(d *difference) []string {
	if !p.isFSM || d.reply == nil || d.failure != "" || !slices.Contains(p.app.FSM.Getters, d.run.calls[d.at].export) {
		return nil
	}
	return []string{fmt.Sprintf("%s was taken for a getter of replicated state. If it describes one replica, accept "+
		"this finding.", p.goName(d.run.calls[d.at].export))}
}

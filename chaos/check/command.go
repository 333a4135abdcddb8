package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/history"
)

// Command is the name of the checker that judges the user's command. Only a run with a command has it.
const Command = "command"

const commandDoc = `The command after "--" exits with code 0, canisters have answered its calls, and a fault has struck
while one of its calls is in flight, or has ended at most a second before. Any other exit is a violation. A command that
succeeds without calls, without faults or with most of its calls unanswered leaves the run undecided. Judged by the
event "command".`

var commandEntry = entry{name: Command, doc: commandDoc}

// command is the checker of the user's test command. It keeps the CommandEnded event, and reports a failure only at the
// end of the run, so that the quiet period takes place and any violation by the cluster is reported first.
type command struct {
	ended history.Event
	// These have the latest notes on lost replies, on other unknown outcomes, and on the rest. In one list, the refusals
	// of an election would displace the attempt that has run twice.
	lost, unknown, others []history.Event
}

// The beginnings of the notes on what a direct command has met (see package leaderproxy).
const (
	commandNote   = "command: "
	lostReplyNote = commandNote + "lost reply"
	unknownNote   = commandNote + "unknown outcome"
)

// shownNotes is the number of notes of each kind in the evidence of a failed command.
const shownNotes = 5

func isCommandNote(e *history.Event) bool {
	return e.Kind == history.Note && strings.HasPrefix(e.Text, commandNote)
}

func (c *command) observe(e *history.Event) *Violation {
	switch {
	case e.Kind == history.CommandEnded:
		c.ended = *e
	case isCommandNote(e):
		notes := &c.others
		if strings.HasPrefix(e.Text, lostReplyNote) {
			notes = &c.lost
		} else if strings.HasPrefix(e.Text, unknownNote) {
			notes = &c.unknown
		}
		*notes = append((*notes)[max(0, len(*notes)+1-shownNotes):], *e)
	}
	return nil
}

func (c *command) finish() Finding {
	f := Finding{State: Open, Checked: c.ended.Count, Of: "calls of the command", Reason: c.ended.Text}
	switch c.ended.Outcome {
	case history.OK:
		f.State = Held
	case history.Refused:
		f.State, f.Violation = Broken, broken(&c.ended, "%s", c.ended.Text)
		notes := slices.Concat(c.lost, c.unknown, c.others)
		slices.SortStableFunc(notes, func(a, b history.Event) int { return cmp.Compare(a.At, b.At) })
		f.Violation.Evidence = append(notes, f.Violation.Evidence...)
	case 0:
		f.Reason = "the history does not say how the command ended"
	}
	return f
}

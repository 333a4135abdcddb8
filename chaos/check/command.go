package check

import "github.com/lockstep-raft/lockstep/chaos/history"

// Command is the name of the checker that judges the user's command. Only a run with a command has it.
const Command = "command"

const commandDoc = `The command after "--" exits with code 0, canisters have answered its calls, and a fault has struck
while one of its calls is in flight, or has ended at most a second before. Any other exit is a violation. A command that
succeeds without calls, without faults or with most of its calls unanswered leaves the run undecided. Judged by the
event "command".`

var commandEntry = entry{name: Command, doc: commandDoc}

// command is the checker of the user's test command. It keeps the CommandEnded event, and reports a failure only at the
// end of the run, so that the quiet period takes place and any violation by the cluster is reported first.
type command struct{ ended history.Event }

func (c *command) observe(e *history.Event) *Violation {
	if e.Kind == history.CommandEnded {
		c.ended = *e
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
	case 0:
		f.Reason = "the history does not say how the command ended"
	}
	return f
}

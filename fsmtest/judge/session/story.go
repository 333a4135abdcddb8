package session

import (
	"fmt"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// Step is a line in the story of a violation.
type Step struct {
	// Number counts the commands from 1. It is 0 for other steps.
	Number int
	// Text is the call with its result, such as `Apply(command{Op: "set"}) → nil`.
	Text string
}

// Story collects the steps that operations print.
type Story struct {
	// Log has the entries to which Apply.At refers.
	Log []protocol.Entry
	// Command returns the text for the command at a position.
	Command func(at int) string
	// Interruptions has those of the run that are not yet printed.
	Interruptions []Interruption
	Steps         []Step

	// applied is the number of entries that the current machine has had.
	applied     int
	hasSnapshot bool
	// lastText is that of the last step, unless that is a command, and repeats counts how often it has occurred.
	lastText string
	repeats  int
}

// Print adds the steps of operations.
func (st *Story) Print(ops ...Op) {
	for _, op := range ops {
		op.print(st)
	}
}

// Add adds a step that is no command. Equal ones in a row share a line.
func (st *Story) Add(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if text == st.lastText {
		st.repeats++
		st.Steps[len(st.Steps)-1].Text = fmt.Sprintf("%s, %d times", text, st.repeats)
		return
	}
	st.lastText, st.repeats = text, 1
	st.Steps = append(st.Steps, Step{Text: text})
}

// addEntry adds the entry at a position, and the events before it.
func (st *Story) addEntry(at int) {
	e := st.Log[at]
	if before := st.Log[max(0, at-1)]; e.Term > before.Term {
		st.Add("a new leader, from index %d in term %d", e.Index, e.Term)
	} else if e.Index > before.Index+1 {
		st.Add("a gap from index %d to %d", before.Index, e.Index)
	}

	if e.IsConfiguration() {
		st.Add("a change of the cluster's members")
		return
	}
	st.lastText = ""
	st.Steps = append(st.Steps, Step{Number: st.step(), Text: st.Command(at)})
}

// step returns the number of the current machine's last command.
func (st *Story) step() int { return Commands(st.Log[:st.applied]) }

func (st *Story) instance() string {
	if st.applied == 0 {
		return "a new instance"
	}
	return fmt.Sprint("an instance that has applied up to step ", st.step())
}

// Commands counts the entries that are no configurations.
func Commands(entries []protocol.Entry) (n int) {
	for _, e := range entries {
		if !e.IsConfiguration() {
			n++
		}
	}
	return n
}

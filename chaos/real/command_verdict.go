package real

import (
	"fmt"
	"slices"
	"sort"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/leaderproxy"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/plural"
)

// CommandResult describes how Options.Command ended.
type CommandResult struct {
	// ExitCode is -1 if a signal ended the command; Signal then names it.
	ExitCode int           `json:"exit_code"`
	Signal   string        `json:"signal,omitempty"`
	Took     time.Duration `json:"took_ns"`
	// Requests counts all requests that the command sent, and Calls those that a canister answered. Repeated counts the
	// requests that took several attempts. Refused and Unknown count the requests that got no answer from the cluster:
	// Refused if they certainly had no effect, and Unknown otherwise.
	Requests uint64 `json:"requests"`
	Calls    uint64 `json:"calls"`
	Repeated uint64 `json:"repeated"`
	Refused  uint64 `json:"refused"`
	Unknown  uint64 `json:"unknown"`
	// Direct is Command.Direct. Repeated then counts the command's retries in sessions. Lost counts the replies that
	// were lost after their update had run, and Outages the periods in which one of its addresses refused connections.
	Direct  bool   `json:"direct,omitempty"`
	Lost    uint64 `json:"lost,omitempty"`
	Outages uint64 `json:"outages,omitempty"`
	// Faults counts the faults that had an effect and were active while one of its calls was in flight.
	Faults int `json:"faults"`

	unanswered uint64 // see leaderproxy.Traffic
}

// faultRecoveryTime extends each fault's span by the election and catching up that follow it. A kill itself takes no
// time.
const faultRecoveryTime = time.Second

// span is the time during which a fault was active.
type span struct{ from, to time.Time }

// recordFaultLocked records the time span of a fault that had an effect, for CommandResult.Faults. A background delay
// that lasts the whole plan is ignored, unless the plan has no other fault. run.mu must be held.
func (c *commandRun) recordFaultLocked(p *plan.Plan, f *plan.Fault, began time.Time) {
	strikes := func(f plan.Fault) bool { return f.Kind != plan.Delay || f.For < p.Time.Run }
	if c != nil && (strikes(*f) || !slices.ContainsFunc(p.Faults, strikes)) {
		c.spans = append(c.spans, span{began, time.Now().Add(faultRecoveryTime)})
	}
}

// overlapping counts the faults that were active while a call was in flight.
func overlapping(spans []span, t leaderproxy.Traffic) (n int) {
	for _, s := range spans {
		i := sort.Search(len(t.InCall), func(i int) bool { return t.InCall[i].To.After(s.from) })
		if i < len(t.InCall) && t.InCall[i].From.Before(s.to) {
			n++
		}
	}
	return n
}

// judgeCommand records how the command ended. All faults must be over.
func (r *run) judgeCommand() *CommandResult {
	c := r.command
	if c == nil {
		return nil
	}
	t := c.traffic
	result := &CommandResult{ExitCode: c.state.ExitCode(), Took: c.elapsed, Requests: t.Requests, Calls: t.Calls,
		Repeated: t.Repeated, Refused: t.Refused, Unknown: t.Unknown, Faults: overlapping(c.spans, t),
		Direct: c.Direct, Lost: t.Lost, Outages: t.Outages, unanswered: t.Unanswered}
	if status := c.state.Sys().(syscall.WaitStatus); status.Signaled() {
		result.Signal = unix.SignalName(status.Signal())
	}
	outcome, text := result.judge(c.stopped, c.url())
	r.record(history.Event{Kind: history.CommandEnded, Outcome: outcome, Count: t.Calls, Text: text})
	return result
}

// judge returns the outcome and the text of the event CommandEnded.
func (c *CommandResult) judge(stopped, url string) (history.Outcome, string) {
	how := fmt.Sprintf("exited with code %d", c.ExitCode)
	switch {
	case stopped != "":
		how = stopped
	case c.Signal != "":
		how = "was ended by " + c.Signal
	}
	text := fmt.Sprintf("the command %s after %v", how, c.Took.Round(10*time.Millisecond))
	tested := c.Calls > 0 && c.Faults > 0 && c.unanswered <= c.Calls
	switch {
	case stopped != "":
		return history.Unknown, text
	case tested:
		text += fmt.Sprintf(", with %s answered and %s during them", plural.Of(c.Calls, "call"),
			plural.Of(c.Faults, "fault"))
	case c.Requests == 0 && c.Direct:
		text += ", and sent nothing: it must split $LOCKSTEP_URL at its commas, and use those addresses"
	case c.Requests == 0:
		text += fmt.Sprintf(", and sent nothing to %s: it must use $LOCKSTEP_URL, or --listen must name its address",
			url)
	case c.Calls == 0:
		text += fmt.Sprintf(", and no canister answered any of its %s", plural.Of(c.Requests, "request"))
	case c.Direct && c.ExitCode != 0: // its troubles explain more than the next cases
		text += fmt.Sprintf(", with %s answered", plural.Of(c.Calls, "call"))
	case c.unanswered > c.Calls:
		text += fmt.Sprintf(", but most of its calls went unanswered: %d of %d", c.unanswered, c.unanswered+c.Calls)
	default:
		text += fmt.Sprintf(", and no fault struck during its %s", plural.Of(c.Calls, "call"))
	}
	if c.Direct && c.Requests > 0 {
		text += "; it met " + c.Troubles()
	} else if c.Refused+c.Unknown > 0 {
		text += fmt.Sprintf("; of its requests, %d ended with an unknown outcome and %d were refused", c.Unknown,
			c.Refused)
	}
	switch {
	case c.ExitCode != 0:
		return history.Refused, text
	case tested:
		return history.OK, text
	}
	return history.Unknown, text
}

// Troubles describes what a direct command has met, and what that has left untested. It continues "it met ".
func (c *CommandResult) Troubles() string {
	text := fmt.Sprintf("%s, %s, %s and %s of an address, and made %s in a session",
		display.Count(c.Lost, "lost reply"), plural.Of(c.Unknown, "other unknown outcome"),
		plural.Of(c.Refused, "refusal"), plural.Of(c.Outages, "outage"), display.Count(c.Repeated, "retry"))
	switch {
	case c.ExitCode != 0:
	case c.Lost == 0:
		text += "; without a lost reply, its retries were not tested"
	case c.Repeated == 0:
		text += ", so it cannot know whether those updates ran once"
	}
	return text
}

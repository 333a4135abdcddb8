package chaoscmd

import (
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/display"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// shownTraps is the most methods that trapWarnings names.
const shownTraps = 5

// trapWarnings returns a line for each method that trapped or ran out of fuel, unless the verdict gives that reason.
// The brief output has no table of calls, and must not hide a panic.
func trapWarnings(calls []check.CallCount, verdict string) wording.Text {
	var lines []wording.Text
	for _, c := range calls {
		failed := c.Ended == fsm.StatusTrapped.String() || c.Ended == fsm.StatusOutOfFuel.String()
		reason := c.ShortReason()
		reported := strings.Contains(verdict, c.Method+" ") && strings.Contains(verdict, reason)
		if failed && !reported {
			answer := wording.Answer(strings.TrimSuffix(c.Ended+": "+reason, ": "))
			lines = append(lines, wording.Format("warning: %s of %s ended %s\n", display.Count(c.Calls, "call"),
				wording.Titled(c.Title()), answer))
		}
	}

	if more := len(lines) - shownTraps; more > 0 {
		lines = append(lines[:shownTraps], wording.Format("warning: --verbose shows %d more such methods\n", more))
	}
	return wording.Concat(lines...)
}

package chaoscmd

import (
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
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
		reported := strings.Contains(verdict, c.Method+" ") && strings.Contains(verdict, c.ShortReason())
		if isTrap(c) && !reported {
			lines = append(lines, wording.Format("%s\n", trapWarning(c)))
		}
	}

	if more := len(lines) - shownTraps; more > 0 {
		lines = append(lines[:shownTraps], wording.Format("warning: --verbose shows %d more such methods\n", more))
	}
	return wording.Concat(lines...)
}

func isTrap(c check.CallCount) bool {
	return c.Ended == fsm.StatusTrapped.String() || c.Ended == fsm.StatusOutOfFuel.String()
}

func trapWarning(c check.CallCount) wording.Text {
	answer := wording.Answer(strings.TrimSuffix(c.Ended+": "+c.ShortReason(), ": "))
	return wording.Format("warning: %s of %s ended %s", display.Count(c.Calls, "call"), wording.Titled(c.Title()),
		answer)
}

// addTraps adds a run's calls that trapped or ran out of fuel to b.traps. Each count keeps its first reason.
func (b *batch) addTraps(calls []check.CallCount) {
	for _, c := range calls {
		// A refused upgrade has the status of a trap, but is no panic.
		if !isTrap(c) || rejects.IsUpgradeRefusal(c.Reason) {
			continue
		}

		isSame := func(t check.CallCount) bool {
			return t.Method == c.Method && t.Query == c.Query && t.Ended == c.Ended
		}
		if i := slices.IndexFunc(b.traps, isSame); i >= 0 {
			b.traps[i].Calls += c.Calls
		} else {
			b.traps = append(b.traps, c)
		}
	}
}

// sayTraps prints b.traps on a terminal. A campaign has no table of calls, and must not hide a panic.
func (b *batch) sayTraps() {
	if b.out.json || !b.out.screen.Terminal {
		return
	}
	for _, c := range b.traps {
		b.out.say(b.out.terms.Render(trapWarning(c)))
	}
}

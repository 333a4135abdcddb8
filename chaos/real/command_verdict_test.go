package real

import (
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/leaderproxy"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

func TestACommandPassesOnlyUnderFaults(t *testing.T) {
	for _, c := range []struct {
		result  CommandResult
		stopped string
		outcome history.Outcome
		text    string
	}{
		{CommandResult{Requests: 3, Calls: 2, Faults: 1}, "", history.OK, "2 calls answered and 1 fault during them"},
		{CommandResult{Requests: 3, Calls: 2, Faults: 1}, "was interrupted", history.Unknown, "was interrupted"},
		{CommandResult{Requests: 3, Calls: 2}, "", history.Unknown, "no fault struck"},
		{CommandResult{Requests: 1, Calls: 1, Faults: 1}, "", history.OK, "1 call answered"},
		{CommandResult{Requests: 4, Calls: 2, Faults: 1, unanswered: 2}, "", history.OK, "2 calls answered"},
		{CommandResult{Requests: 30, Calls: 1, Faults: 232, unanswered: 29}, "", history.Unknown,
			"most of its calls went unanswered: 29 of 30"},
		{CommandResult{ExitCode: 1, Requests: 30, Calls: 1, Faults: 232, unanswered: 29}, "", history.Refused, "code 1"},
		{CommandResult{Requests: 3}, "", history.Unknown, "no canister answered"},
		{CommandResult{}, "", history.Unknown, "sent nothing"},
		{CommandResult{Direct: true}, "", history.Unknown, "must split $LOCKSTEP_URL"},
		{CommandResult{Direct: true, Requests: 2, Calls: 2, Faults: 1}, "", history.OK, "its retries were not tested"},
		{CommandResult{Direct: true, Requests: 9, Calls: 2, Faults: 1, Lost: 2, Refused: 1, Outages: 4, Repeated: 3}, "",
			history.OK, "2 lost replies, 0 other unknown outcomes, 1 refusal and 4 outages of an address, and made 3"},
		{CommandResult{Direct: true, ExitCode: 1, Requests: 3, Calls: 2}, "", history.Refused, "2 calls answered; it met"},
		{CommandResult{Direct: true, Requests: 3, Calls: 2, Faults: 1, Lost: 1}, "", history.OK, "cannot know whether"},
		{CommandResult{ExitCode: 7}, "", history.Refused, "code 7"},
		{CommandResult{ExitCode: -1, Signal: "SIGSEGV", Calls: 1, Faults: 1, Unknown: 4}, "", history.Refused,
			"SIGSEGV after 0s, with 1 call answered and 1 fault during them; of its requests, 4 ended with an unknown"},
	} {
		if outcome, text := c.result.judge(c.stopped, "URL"); outcome != c.outcome || !strings.Contains(text, c.text) {
			t.Errorf("%+v: %v, %s", c.result, outcome, text)
		}
	}
}

func TestOnlyFaultsDuringTheCallsCount(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	spans := []span{{at(0), at(1)}, {at(1), at(3)}, {at(3), at(4)}, {at(0), at(9)}, {at(6), at(7)}}
	calls := []leaderproxy.Period{{From: at(2), To: at(5)}, {From: at(8), To: at(8)}} // idle during the last fault
	if n := overlapping(spans, leaderproxy.Traffic{Calls: 2, InCall: calls}); n != 3 {
		t.Errorf("%d faults overlap, want 3", n)
	}
	weather := plan.Fault{Kind: plan.Delay, For: time.Second}
	for want, faults := range [][]plan.Fault{{weather, {Kind: plan.Kill}}, {weather}} {
		c := new(commandRun)
		c.recordFaultLocked(&plan.Plan{Time: plan.Time{Run: time.Second}, Faults: faults}, &weather, at(0))
		if len(c.spans) != want {
			t.Errorf("a background delay among %d faults counts %d times", len(faults), len(c.spans))
		}
	}
}

func TestOnlyDirectCallsWithoutARestoreAreJudged(t *testing.T) {
	kills := &plan.Plan{Faults: []plan.Fault{{Kind: plan.Kill}}}
	restores := &plan.Plan{Faults: []plan.Fault{{Kind: plan.Kill}, {Kind: plan.Restore}}}
	direct := &Command{Direct: true}
	if !direct.judgesCalls(kills) || direct.judgesCalls(restores) || new(Command).judgesCalls(kills) {
		t.Error("the calls are judged in the wrong runs")
	}
}

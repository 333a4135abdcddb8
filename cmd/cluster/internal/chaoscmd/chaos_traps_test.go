package chaoscmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
)

func TestCampaignSumsItsTraps(t *testing.T) {
	const warnings = "warning: 5 calls of app.peek (query) ended trapped: panic: first\n" +
		"warning: 1 call of app.spin ended out-of-fuel\n"
	for onTerminal, want := range map[bool]string{true: warnings, false: ""} {
		var got strings.Builder
		b := &batch{out: newChaosOutput(&got, false)}
		b.out.screen.Terminal = onTerminal

		b.addTraps([]check.CallCount{
			{Method: "app.peek", Query: true, Ended: "replied", Calls: 9},
			{Method: "app.peek", Query: true, Ended: "trapped", Calls: 2, Reason: "panic: first"},
		})
		b.addTraps([]check.CallCount{
			{Method: "app.peek", Query: true, Ended: "trapped", Calls: 3, Reason: "panic: second"},
			{Method: "app.spin", Ended: "out-of-fuel", Calls: 1},
		})
		b.sayTraps()
		if got.String() != want {
			t.Errorf("terminal: %t; got %q, want %q", onTerminal, &got, want)
		}
	}
}

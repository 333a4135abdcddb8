package chaoscmd

import (
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
)

func TestCampaignSumsItsTraps(t *testing.T) {
	const warnings = "warning: 5 calls of app.peek (query) ended trapped: panic: first\n" +
		"warning: 1 call of app.spin ended out-of-fuel\n" +
		"warning: 1 call of old:upgrade ended trapped: panic: third\n"
	for name, c := range map[string]struct {
		onTerminal, asJSON bool
		want               string
	}{
		"a terminal":         {onTerminal: true, want: warnings},
		"JSON on a terminal": {onTerminal: true, asJSON: true},
		"a pipe":             {},
	} {
		var got strings.Builder
		b := &batch{out: newChaosOutput(&got, c.asJSON)}
		b.out.screen.Terminal = c.onTerminal

		b.addTraps([]check.CallCount{
			{Method: "app.peek", Query: true, Ended: "replied", Calls: 9},
			{Method: "app.peek", Query: true, Ended: "trapped", Calls: 2, Reason: "panic: first"},
		})
		b.addTraps([]check.CallCount{
			{Method: "app.peek", Query: true, Ended: "trapped", Calls: 3, Reason: "panic: second"},
			{Method: "app.spin", Ended: "out-of-fuel", Calls: 1},
			{Method: "app:upgrade", Ended: "trapped", Calls: 1, Reason: "canister trapped: the state cannot be kept: x"},
			{Method: "old:upgrade", Ended: "trapped", Calls: 1, Reason: "panic: third"},
		})
		b.sayTraps()
		if got.String() != c.want {
			t.Errorf("%s: got %q, want %q", name, &got, c.want)
		}
	}
}

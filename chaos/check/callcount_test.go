package check

import (
	"testing"

	"github.com/lockstep-raft/lockstep/internal/ic/rejects"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

// A signed or relayed call fails in the Internet Computer's wording. Warnings still show the cause and name the limit.
func TestReasonsInTheInternetComputersWording(t *testing.T) {
	call := rejects.Call{Canister: "rrkah-fqaaa-aaaaa-aaaaq-cai"}
	for _, c := range []struct{ reason, short, limit string }{
		{call.Trap("canister trapped: the count cannot go below zero").Text,
			"Canister called `ic0.trap` with message: 'the count cannot go below zero'", ""},
		{"relay: " + call.Trap("call stack exhausted").CallerText(), "relay: Canister trapped: stack overflow",
			"StackUnits"},
		{call.System(5, "the limit of 9 units of fuel is used up").Text,
			"Canister exceeded the limit of 9 instructions for single message execution.", "Fuel"},
		{call.Trap("growth was refused at the limit MemoryBytes of 65536: unreachable").Text,
			"Canister trapped: unreachable growth was refused at the limit MemoryBytes of 65536", "MemoryBytes"},
	} {
		hint, _ := wording.FindLimitHint(c.reason, false)
		if got := (CallCount{Reason: c.reason}).ShortReason(); got != c.short || hint.Limit != c.limit {
			t.Errorf("%q: got %q and the limit %q, want %q and %q", c.reason, got, hint.Limit, c.short, c.limit)
		}
	}
}

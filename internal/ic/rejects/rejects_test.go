package rejects

import (
	"strings"
	"testing"
)

// Package node tests the common failures with a real canister. These cases need a special module or much memory.
func TestTrap(t *testing.T) {
	const growth = "growth was refused at the limit MemoryBytes of 65536"
	for _, c := range []struct{ text, code, want string }{
		{growth + ": canister trapped: full", "IC0503", "called `ic0.trap` with message: 'full'\n" + growth + ".\n"},
		{growth + ": unreachable; standard error: no memory", "IC0502",
			"trapped: unreachable\nstandard error: no memory\n" + growth + ".\n"},
		{"unreachable; standard error: canister trapped: x", "IC0502", "trapped: unreachable\n"},
		{"proc_exit(2); standard error: panic", "IC0503", "called `ic0.trap` with message: 'proc_exit(2); standard"},
		{"indirect call type mismatch", "IC0504", "violated contract: function invocation does not match"},
		{"out of bounds table access: an element segment lies outside its table", "IC0502", "trapped: table out of"},
		{"the stable memory of 65537 pages is too large for the 32-bit functions", "IC0502", "trapped: 32 bit stable"},
		{"18446744073709551616 cycles do not fit into 64 bits: use", "IC0502", "trapped: cycles amount exceeds"},
		{"more than 2 GiB of stable memory written in one upgrade", "IC0524", "exceeded memory access limits: "},
		{"more than 512 MiB of stable memory written in one execution", "IC0524", "exceeded memory access limits: "},
		{`there is no environment variable "canister trapped: "`, "IC0504", "violated contract: there is no"},
	} {
		got := Call{Canister: "c"}.Trap(c.text)
		if got.Code != 5 || got.ErrorCode != c.code || !strings.HasPrefix(got.Text, "Error from Canister c: Canister "+c.want) {
			t.Errorf("%s: got %+v, want %s with %q", c.text, got, c.code, c.want)
		}
	}
}

func TestSystem(t *testing.T) {
	const chosen = `canister_metadata: canister "a" has no metadata " is stopped" that the caller may read`
	const waits = `canister "a" waits for 2 responses, as many as the cluster allows: try again later`
	for _, c := range []struct {
		text string
		want Reject
	}{
		{chosen, Reject{Code: 1, Text: chosen}},
		{"the cluster has 2 canisters, as many as it allows",
			Reject{Code: 1, ErrorCode: "IC0102", Text: "the cluster has 2 canisters, as many as it allows"}},
		{waits, Reject{Code: 2, ErrorCode: "IC0201", Text: waits}},
		{`canister "a\" is stopped" is stopping`, Reject{Code: 5, ErrorCode: "IC0509", Text: "Canister c is stopping"}},
		{"Stop canister request timed out", Reject{Code: 2, ErrorCode: "IC0206", Text: "Stop canister request timed out"}},
		{"Missing upgrade option: x", Reject{Code: 5, ErrorCode: "IC0504", Text: "Missing upgrade option: x"}},
		{`canister "a" was deleted`, Reject{Code: 3, ErrorCode: "IC0301", Text: "Canister c not found"}},
		{`canister "a" was started again`,
			Reject{Code: 5, ErrorCode: "IC0511", Text: "Canister c's stop request was cancelled."}},
	} {
		if got := (Call{Canister: "c"}).System(1, c.text); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.text, got, c.want)
		}
	}
	const taken = "upload_canister_snapshot_data: the snapshot was taken from the canister, and cannot be changed"
	if got := (Call{}).System(4, taken); got.ErrorCode != "IC0409" {
		t.Errorf("%s: got %+v", taken, got)
	}
	cut := Call{}.System(5, `the canister has no query method "lo`)
	spent := Call{}.Inspection(`canister "a" did not accept the message: the limit of 9 units of fuel is used up`)
	if !strings.Contains(cut.Text, "no query method 'lo'") || spent.ErrorCode != "IC0522" {
		t.Errorf("a name that is cut off: %+v; an inspection without fuel: %+v", cut, spent)
	}
}

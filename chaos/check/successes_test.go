package check

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestSuccesses(t *testing.T) {
	h := &history.Header{Canisters: []string{"shop"}, Parameters: []history.Parameter{history.GeneratedCalls},
		GoMethods: map[string]string{"shop.buy": "Buy", "shop.get_id": "GetID", "shop.sell": "Sell"}}
	calls := []CallCount{
		{Method: "shop.buy", Ended: "replied", Calls: 10, Errors: 3},
		{Method: "shop.buy", Ended: "trapped", Calls: 2},
		{Method: "shop.buy", Ended: "unknown", Calls: 50},
		{Method: "shop.get_id", Query: true, Ended: "replied", Calls: 4},
		{Method: "shop.invariant_ok", Query: true, Ended: "replied", Calls: 4},
		{Method: "shop.x\ny", Ended: "refused", Calls: 1},
		{Method: "shop:upgrade", Ended: "replied", Calls: 2},
		{Method: "shop:stop", Ended: "replied", Calls: 1},
		{Method: "kv.put", Ended: "replied", Calls: 9},
	}
	one := SuccessesOf(calls, h)
	var b Batch
	b.Add(Verdict{Judgement: verdict.Agreed, Successes: one})
	b.Add(Verdict{Judgement: verdict.Agreed, Successes: one})

	want := ` Calls that succeeded: Buy 7 of 12, GetID 4 of 4, Sell 0 of 0, x\ny 0 of 1, upgrades 2 of 2.`
	if got := one.Sentence(); got != want {
		t.Errorf("one run: got %q, want %q", got, want)
	}
	want = ` Calls that succeeded: Buy 14 of 24, GetID 8 of 8, Sell 0 of 0, x\ny 0 of 2, upgrades 4 of 4.`
	if got := b.Successes.Sentence(); got != want {
		t.Errorf("two runs: got %q, want %q", got, want)
	}
	if got := SuccessesOf(calls, &history.Header{}).Sentence(); got != "" {
		t.Errorf("a built-in workload: got %q", got)
	}
}

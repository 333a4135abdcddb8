package offline

import (
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/dryrun"
)

func TestRehearsalText(t *testing.T) {
	report := &dryrun.Report{Name: "shop", Round: 7, Verdict: verdict.Undecided,
		Overridden: []dryrun.Setting{{Path: "secret", New: "…", Kept: "…"}, {Path: `rates["GBP"]`, New: "2"}},
		Unset:      []dryrun.Setting{{Path: "store.edits", New: "{}", Kept: "nil"}},
		Queries: []dryrun.Method{
			{Name: "Get", Calls: 9, Changed: 2,
				Examples: []dryrun.Answer{{Call: "Get(1)", Path: ".status", Before: "Shipped", After: "Paid"}}},
			{Name: "Page", Gaps: []string{"its parameters have changed"}},
		},
		Updates: []dryrun.Method{{Name: "Pay", Calls: 1, Panics: 1, Suspect: true,
			Examples: []dryrun.Answer{{Call: "Pay()", After: "panic: two\nlines"}}}},
	}
	const want = `shop: rehearsed on a copy of round 7; the cluster is unchanged
no field would change
the saved state would override 2 settings of New; a migration can change that
  secret keeps its saved value
  rates["GBP"] stays absent, not 2
1 added field would not get the value from New; a migration can change that
  store.edits stays nil, not {}
9 calls of 1 query, before and after: 2 changed answers
  Get(1).status: Shipped → Paid
  Get: 2 changed answers in 9 calls
  Page was not asked: its parameters have changed
1 call of 1 update, before and after: 1 new panic
  Pay(): panic: two\nlines
the upgrade would succeed, with 0% of its fuel, but Pay may then panic
`
	if got := rehearsalText(report, nil); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

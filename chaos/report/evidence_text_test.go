package report

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/goterms"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/goprogram/module/metadata"
	"github.com/lockstep-raft/lockstep/internal/text/wording"
)

func TestEvidenceInGoTerms(t *testing.T) {
	terms := goterms.Terms{"kv": metadata.NamesOfInterface("\n// Go methods: Put InvariantX\n")}
	judged := history.Event{Kind: history.Judged, Outcome: history.Refused, Text: "kv.invariant_x failed: kv.put"}

	for _, tc := range []struct {
		text wording.Text
		want string
	}{
		{EventText(&judged), "after round 0, kv.InvariantX failed: kv.put"},
		{EventText(&history.Event{Kind: history.Logged, Text: "kv.put"}), "client 0 logs: kv.put"},
		{EventText(&history.Event{Kind: history.Returned, Outcome: history.OK, Text: "trapped: canister trapped: kv.put"}),
			"call 0 is ok, round 0: trapped: kv.put"},
		{CertainText(&check.Certain{Next: &judged}),
			"from 0.000s: then, at 0.000s: after round 0, kv.InvariantX failed: kv.put"},
		{WhereText(`message 1 of 2: update kv.put, 9 bytes of argument: "DIDL\x00"`),
			"message 1 of 2: update kv.Put, 9 bytes of argument"},
		{WhereText(`message 1: update kv.put, 6 bytes of argument: "kv.put"`),
			`message 1: update kv.Put, 6 bytes of argument: "kv.put"`},
		{WhereText("canister kv, page 1: |canister kv|"), "program kv, page 1: |canister kv|"},
	} {
		if got := terms.Render(tc.text); got != tc.want {
			t.Errorf("%s:\n got %s\nwant %s", tc.text, got, tc.want)
		}
	}
}

func TestEventsInJSONHaveGoNames(t *testing.T) {
	terms := goterms.Terms{"kv": metadata.NamesOfInterface("\n// Go methods: Put InvariantX\n")}
	judged := history.Event{Kind: history.Judged, Outcome: history.Refused, Text: "kv.invariant_x failed"}
	findings := []check.Finding{{Violation: &check.Violation{Evidence: []history.Event{judged}}}}

	text, err := json.Marshal(terms.JSON(findings, EventTexts(findings, nil)...))
	if !strings.Contains(string(text), "kv.InvariantX failed") {
		t.Errorf("got %s (%v)", text, err)
	}
}

package fuzz

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

func TestAReplayThatHoldsNamesItsGaps(t *testing.T) {
	app, _ := gate(t, alwaysTrue)
	target := newTestTarget(t, testConfig{}, app)

	r := replayedText(t, target, "user1 calls app.open", "user1 calls app.a")
	if r.Summary != "1 property held in 1 replayed sequence" {
		t.Errorf("all steps succeeded, and the summary is %q", r.Summary)
	}

	r = replayedText(t, target, "timer app", "user1 calls app.a times 3", "user1 calls app.b", "user1 calls app.open")
	wantVerdict(t, r, verdict.Held, "but 1 step did not apply, and the program refused 2 steps, first app.a (rejected")
	if got := r.Replays[0].Refused; !slices.Equal(got, []int{2, 3}) {
		t.Errorf("the refused steps are %v, want 2 and 3", got)
	}
}

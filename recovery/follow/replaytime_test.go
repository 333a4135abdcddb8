package follow

import (
	"fmt"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/recovery/archive"
)

func TestSlowRoundsAskForBases(t *testing.T) {
	for name, tc := range map[string]struct {
		roundTime, maxReplay, backupTime time.Duration
		want                             string
	}{
		"quick rounds":     {roundTime: time.Second, want: "[2] after 0 extra backups"},
		"slow rounds":      {roundTime: 20 * time.Second, want: "[2 14 17] after 4 extra backups"},
		"slow backups too": {roundTime: 20 * time.Second, backupTime: 11 * time.Second, want: "[2 11 17] after 2 extra backups"},
		"a given limit": {roundTime: time.Second, maxReplay: 4 * time.Second, backupTime: time.Hour,
			want: "[2 9 13 17] after 3 extra backups"},
	} {
		r := newRig(t)
		r.MaxReplay = tc.maxReplay
		for round := 6; round <= 18; round++ {
			r.change(func(*rig) {
				r.first.roundTime = tc.roundTime
				r.first.RunTo(round)
			})
			r.baseTook = tc.backupTime
			r.step()
		}

		a, err := archive.Read(t.Context(), r.dir)
		must(t, err)
		a.Close()
		var bases []uint64
		for _, base := range a.Bases {
			bases = append(bases, base.Round)
		}
		if got := fmt.Sprintf("%v after %d extra backups", bases, r.first.extras); got != tc.want {
			t.Errorf("%s: got %s, want %s", name, got, tc.want)
		}
	}
}

func TestReplayTimeAcrossLeaders(t *testing.T) {
	status := func(name string, round, applied uint64, seconds float64) *replica {
		return &replica{Node: name, Round: round, RoundsApplied: applied,
			ApplySeconds: seconds}
	}

	estimate := replayTime{round: 90}
	for _, step := range []struct {
		what   string
		leader *replica
		want   time.Duration
	}{
		{what: "the rounds before the start take the mean", leader: status("n1", 100, 50, 100), want: 20 * time.Second},
		{what: "a slow round takes its own time", leader: status("n1", 101, 51, 130), want: 50 * time.Second},
		{what: "another leader has another mean", leader: status("n2", 104, 10, 10), want: 53 * time.Second},
		{what: "an older release reports none", leader: status("n3", 200, 0, 0), want: 53 * time.Second},
	} {
		if estimate.add(step.leader); estimate.estimate != step.want {
			t.Errorf("%s: got %v", step.what, estimate.estimate)
		}
	}
}

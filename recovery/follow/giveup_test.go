package follow

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
)

func TestWriterExitsOnlyIfRetriesCannotHelp(t *testing.T) {
	deny := func(path string, code int) func(*rig) {
		return func(r *rig) {
			r.first.denials = map[string]int{path: code}
			r.second.leader = r.first.address
		}
	}
	for name, c := range map[string]struct {
		event    func(*rig)
		reason   string
		isAtOnce bool
	}{
		"a revoked token":     {event: deny("/v1/status", http.StatusUnauthorized), reason: "role backup"},
		"the role read, idle": {event: deny("/v1/backup/log", http.StatusForbidden), reason: "role backup"},
		"a refusal and a dead replica": {event: func(r *rig) {
			r.first.failures = map[string]int{"/v1/status": 100}
			r.second.denials = map[string]int{"/v1/status": http.StatusUnauthorized}
		}, reason: "role backup"},
		"a newer rule set": {event: func(r *rig) { r.first.rules = fsm.NewestRules + 1 },
			reason: "Upgrade the writer", isAtOnce: true},
		"a newer round": {event: func(r *rig) {
			r.first.RunTo(6)
			r.first.Log[5].Data[4] = 99
		}, reason: "Upgrade the writer", isAtOnce: true},
		"an invalid round": {event: func(r *rig) {
			r.first.RunTo(6)
			r.first.Log[5].Data[20]++
		}, reason: "checksum"},
		"an outage": {event: func(r *rig) { r.first.isIsolated = true }},
		"an outage, and a follower with old tokens": {event: func(r *rig) {
			r.first.role = "follower"
			r.second.denials = map[string]int{"/v1/status": http.StatusUnauthorized}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.change(c.event)
			if err := r.reasonToExit(r.poll(t.Context())); (err != nil) != c.isAtOnce {
				t.Fatalf("the first poll ends with %v", err)
			}

			r.stuckSince = r.stuckSince.Add(-giveUpAfter)
			err := r.reasonToExit(r.poll(t.Context()))
			if (err != nil) != (c.reason != "") || !strings.Contains(fmt.Sprint(err), c.reason) {
				t.Errorf("got %v, want %q", err, c.reason)
			}
		})
	}
}

func TestEachRotationOfATokenHasTime(t *testing.T) {
	r := newRig(t)
	for _, code := range []int{http.StatusUnauthorized, 0, http.StatusUnauthorized} {
		r.change(func(*rig) { r.first.denials = map[string]int{"/v1/backup/log": code} })
		must(t, r.reasonToExit(r.poll(t.Context())))
		if code != 0 {
			r.stuckSince = r.stuckSince.Add(-giveUpAfter)
		}
	}
}

func TestOutdatedWriterLeavesAHold(t *testing.T) {
	r := newRig(t)
	r.change(func(*rig) { r.first.rules = fsm.NewestRules + 1 })
	err := Run(t.Context(), r.archive, *r.Config)
	r.change(func(*rig) {
		if !errors.Is(err, ErrBehind) || r.second.holds == 0 {
			t.Errorf("got %v after %d holds", err, r.second.holds)
		}
	})
}

func TestFailedLastPollIsAnError(t *testing.T) {
	r := newRig(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	r.Inform = func(string) {
		r.change(func(*rig) { r.first.isIsolated = true })
		stop()
	}
	if err := Run(ctx, r.archive, *r.Config); !errors.Is(err, ErrBehind) {
		t.Errorf("got %v", err)
	}
}

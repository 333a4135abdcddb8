package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/verdict"
)

// TestBusyCanistersAreNoFault: timers create rounds until the run ends. A replica that keeps up passes, and a lagging
// replica fails. The verdict counts only the rounds that all replicas ran.
func TestBusyCanistersAreNoFault(t *testing.T) {
	const last = 100 // rounds of replica 1
	others := slices.DeleteFunc(Names(), func(name string) bool { return name == "liveness" || name == "root-agreement" })
	for _, tc := range []struct {
		name             string
		every            time.Duration
		behind, answered uint64
		want             verdict.Verdict
	}{
		{"level", time.Second, 0, 10, verdict.Agreed},
		{"a round behind", time.Second, 1, 10, verdict.Agreed},
		{"a rare timer has just fired", time.Minute, 1, 10, verdict.Agreed},
		{"behind for most of a short ending", time.Millisecond, 80, 10, verdict.Agreed},
		{"standing for nine seconds", time.Second, 10, 10, verdict.Violation},
		{"without a round that a client was told of", time.Millisecond, 1, last, verdict.Violation},
	} {
		l := &history.Log{Header: history.Header{Replicas: 2}, Events: []history.Event{{Kind: history.Healed}}}
		for round := uint64(1); round <= last; round++ {
			e := history.Event{Kind: history.Applied, At: time.Duration(round) * tc.every, Round: round, Index: round, Node: 1}
			l.Events = append(l.Events, e)
			if e.Node = 2; round <= last-tc.behind {
				l.Events = append(l.Events, e)
			}
			if round == tc.answered {
				l.Events = append(l.Events, history.Event{Kind: history.Returned, At: e.At, Outcome: history.OK, Round: round})
			}
		}
		l.Events = append(l.Events, history.Event{Kind: history.Ended, At: last * tc.every})
		v := Judge(t.Context(), l, Config{Without: others})
		if v.Judgement != tc.want {
			t.Errorf("%s: %s", tc.name, v.Sentence)
		}
		counted := strings.Contains(v.Sentence, fmt.Sprintf("every one of %d rounds", last-tc.behind))
		if tc.want == verdict.Agreed && (!counted || strings.Contains(v.Sentence, "under way") != (tc.behind > 0)) {
			t.Errorf("%s: %s", tc.name, v.Sentence)
		}
	}
}

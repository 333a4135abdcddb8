package raftguard

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A leader gives up when raft has refused all its rounds for longer than limit within one term.
func TestHandoverThatDoesNotEnd(t *testing.T) {
	refused := error(raft.ErrLeadershipTransferInProgress)
	type round struct {
		after time.Duration // the one before
		term  uint64
		err   error
	}
	for _, test := range []struct {
		name   string
		rounds []round
		stops  bool
	}{
		{"refused at the limit", []round{{0, 2, refused}, {time.Second, 2, refused}, {time.Second, 2, refused}}, false},
		{"refused beyond the limit", []round{{0, 2, refused}, {time.Second, 2, refused}, {time.Second + 1, 2, refused}}, true},
		{"a round in between", []round{{0, 2, refused}, {time.Second, 2, nil}, {time.Second, 2, refused}, {time.Second, 2, refused}}, false},
		{"another error in between", []round{{0, 2, refused}, {time.Second, 2, raft.ErrNotLeader}, {5 * time.Second, 2, refused}}, false},
		{"terms apart", []round{{0, 2, refused}, {9 * time.Second, 4, refused}, {2 * time.Second, 4, refused}}, false},
		{"in a later term", []round{{0, 2, refused}, {9 * time.Second, 4, refused}, {3 * time.Second, 4, refused}}, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			fence := NewFence()
			now, term := time.Unix(1e9, 0), uint64(0)
			h := &transferGuard{limit: 2 * time.Second, term: func() uint64 { return term }, now: func() time.Time { return now }, fence: fence}
			for _, r := range test.rounds {
				now, term = now.Add(r.after), r.term
				h.observe(r.err)
			}
			var again *ReopenError
			if errors.As(fence.Err(), &again) != test.stops {
				t.Fatalf("stopped with %v", fence.Err())
			}
			if test.stops && (again.Index != 0 || !strings.Contains(again.Why, fmt.Sprintf("in term %d", term))) {
				t.Errorf("reason %v", again)
			}
		})
	}
}

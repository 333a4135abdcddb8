package clustertest

import (
	"errors"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

func TestReadCheck(t *testing.T) {
	var c readCheck
	read := func(round, meanwhile fsm.RoundNumber, wantStale bool) {
		t.Helper()
		_, err := c.judge(fsm.Query{}, func() (node.Answer, error) {
			c.completed(meanwhile)
			return node.Answer{Status: fsm.StatusReplied, Round: round}, nil
		})
		if errors.Is(err, errStaleRead) != wantStale {
			t.Errorf("a query of round %d: %v", round, err)
		}
	}
	c.completed(5)
	read(4, 0, true)  // it misses a write
	read(5, 6, false) // it may miss a concurrent one
	read(8, 0, false)
	read(7, 0, true) // it is older than an earlier query
}

package clustertest

import (
	"errors"
	"fmt"
	"sync"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
)

var errStaleRead = errors.New("a linearizable query is stale")

// readCheck verifies that the linearizable queries of a Cluster see every round that was complete before they began. A
// model cannot: it judges a query against whichever round the query has read. It is safe for concurrent use.
type readCheck struct {
	mu     sync.Mutex
	newest fsm.RoundNumber
}

// completed notes a round that a client may have learned of, and returns the newest such round.
func (c *readCheck) completed(round fsm.RoundNumber) fsm.RoundNumber {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.newest = max(c.newest, round)
	return c.newest
}

// judge calls query, which runs q. Its error wraps errStaleRead if the answer is too old.
func (c *readCheck) judge(q fsm.Query, query func() (node.Answer, error)) (node.Answer, error) {
	least := c.completed(0)
	a, err := query()
	if err != nil || !ran(a.Status) {
		return a, err
	}
	if a.Round < least {
		return a, fmt.Errorf("%w: %s.%s has read round %d, but round %d was complete before it began", errStaleRead,
			q.Canister, q.Method, a.Round, least)
	}
	c.completed(a.Round)
	return a, nil
}

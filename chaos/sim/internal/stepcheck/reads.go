package stepcheck

import (
	"slices"
	"sync"
	"time"
)

// reads checks that a leader answers a linearizable query only after a majority has answered requests that it sent
// since the query arrived.
type reads struct {
	*tally

	mu sync.Mutex
	// confirmed[leader-1][peer-1] is the time at which the leader sent the newest request that the peer has confirmed.
	confirmed [][]time.Time
}

func startReads(s *Suite) observer {
	c := &reads{tally: &s.rules}
	for range s.synced {
		c.confirmed = append(c.confirmed, make([]time.Time, len(s.synced)))
	}
	return c
}

func (c *reads) observe(r Replica, step Step) {
	switch s := step.(type) {
	case Confirmed:
		c.confirm(r.Number(), s)
	case Queried:
		following := c.following(r.Number(), s)
		c.require(r, len(following) > len(s.Voters)/2, "answers a linearizable query, but of the voters %v only %v "+
			"have confirmed it as leader since the query arrived", s.Voters, following)
	}
}

func (c *reads) confirm(leader int, s Confirmed) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if newest := &c.confirmed[leader-1][s.Peer-1]; s.Sent.After(*newest) {
		*newest = s.Sent
	}
}

// following returns the voters that have confirmed the leader since the query arrived. The leader confirms itself.
func (c *reads) following(leader int, q Queried) []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(q.Voters), func(n int) bool {
		return n != leader && c.confirmed[leader-1][n-1].Before(q.Arrived)
	})
}

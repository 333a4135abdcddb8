package leases

import (
	"errors"
	"testing"

	"github.com/lockstep-raft/lockstep/clustertest"
)

// model is the specification of one lock.
type model struct{ lease Lease }

func (m *model) Holder(c clustertest.Call, _ string) string {
	if c.Time.Before(m.lease.Until) {
		return m.lease.Owner
	}
	return ""
}

func (m *model) Acquire(c clustertest.Call, lock, owner string) (Lease, error) {
	if m.Holder(c, lock) != "" {
		return Lease{}, errors.New("busy")
	}
	m.lease = Lease{Owner: owner, Token: m.lease.Token + 1, Until: c.Time.Add(TTL)}
	return m.lease, nil
}

func (m *model) Renew(c clustertest.Call, lock, owner string) (Lease, error) {
	if m.Holder(c, lock) != owner {
		return Lease{}, errors.New("lost")
	}
	m.lease.Until = c.Time.Add(TTL)
	return m.lease, nil
}

func TestLeases(t *testing.T) {
	options := clustertest.Options{Model: func() any { return new(model) }, StrictPauses: true}
	clustertest.Run(t, options, func(c *clustertest.Client) {
		c.Parallel(3, func(c *clustertest.Client) {
			for owner := []string{"alice", "bob", "carol"}[c.ID-1]; c.Loop(); {
				c.Call([]string{"Acquire", "Renew"}[c.Rand.IntN(2)], "L", owner)
				c.Call("Holder", "L")
			}
		})
	})
}

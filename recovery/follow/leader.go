package follow

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

// statusTimeout bounds the wait for a frozen replica. It also bounds by how much a mark's round can be newer than its
// time, and so must be below archive.ClockSlack.
const statusTimeout = 3 * time.Second

// replica is the status that was read at an address.
type replica struct {
	address string
	node.StatusReport
}

func (r *replica) leads() bool { return r.State == node.StateRunning && r.Role == "leader" }

// stillLeads reports whether r has led without interruption since an earlier status.
func (r *replica) stillLeads(before *replica) bool {
	return r.leads() && r.Node == before.Node && r.Term == before.Term && r.Identity == before.Identity
}

// cluster tracks the leader through elections and member changes.
type cluster struct {
	*Config
	// leader is the latest status of the leader, or nil if it must be searched.
	leader *replica
	// members are the client addresses that a replica has named last.
	members []string
	// denials has the errors of the addresses that have refused the token in the last survey.
	denials map[string]error
}

// status reads a replica's status.
func (c *Config) status(ctx context.Context, address string) (*replica, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	client, err := c.Client(address)
	if err != nil {
		return nil, err
	}
	status, err := client.Status(ctx, address)
	return &replica{address: address, StatusReport: status}, err
}

// knownAddresses returns the configured addresses, and then those of the other members.
func (c *cluster) knownAddresses() []string {
	addresses := slices.Clone(c.Addresses())
	for _, address := range c.members {
		if !slices.Contains(addresses, address) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// survey returns the replicas that answer, in the order of knownAddresses. It fails if none does.
func (c *cluster) survey(ctx context.Context) (found []*replica, err error) {
	addresses := c.knownAddresses()
	replicas := make([]*replica, len(addresses))
	errs := make([]error, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() { replicas[i], errs[i] = c.status(ctx, address) })
	}
	asking.Wait()

	var denial error
	c.denials = map[string]error{}
	for i, r := range replicas {
		switch {
		case errs[i] == nil:
			found = append(found, r)
		case isDenied(errs[i]):
			denial = errs[i]
			c.denials[addresses[i]] = denial
		}
	}
	if len(found) == 0 {
		return nil, cmp.Or(denial, cmp.Or(errs...), errors.New("no replica is known"))
	}
	return found, nil
}

// findLeader sets c.leader to the leader with the highest term.
func (c *cluster) findLeader(ctx context.Context) error {
	var denial error

	// The first pass may only learn the leader's address from a follower.
	for range 2 {
		replicas, err := c.survey(ctx)
		if err != nil {
			return err
		}
		known := len(c.members)
		for _, r := range replicas {
			isNewer := c.leader == nil || r.Identity == c.leader.Identity && r.Term > c.leader.Term
			if r.leads() && isNewer {
				c.leader = r
			}
			denial = cmp.Or(denial, c.denials[r.LeaderHTTP])
			if r.LeaderHTTP != "" && !slices.Contains(c.members, r.LeaderHTTP) {
				c.members = append(c.members, r.LeaderHTTP)
			}
		}

		if c.leader != nil {
			return nil
		}
		if len(c.members) == known {
			break
		}
	}
	return cmp.Or(denial, errors.New("no leader can be reached"))
}

// position returns a mark for the leader's applied state, which has every call that was acknowledged before.
func (c *cluster) position(ctx context.Context) (archive.Mark, error) {
	if c.leader != nil {
		if mark, err := c.confirm(ctx); err == nil {
			return mark, nil
		}
	}
	if err := c.findLeader(ctx); err != nil {
		return archive.Mark{}, err
	}
	return c.confirm(ctx)
}

// confirm makes a linearizable read on the leader, and then reads its status. It forgets the leader if that fails. An
// isolated leader still answers with its status, but cannot complete the read.
func (c *cluster) confirm(ctx context.Context) (mark archive.Mark, err error) {
	before := c.leader
	c.leader = nil
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	client, err := c.Client(before.address)
	if err != nil {
		return mark, err
	}

	asked := time.Now().UnixNano()
	report, err := client.Members(ctx)
	if err != nil {
		return mark, fmt.Errorf("the leader %s is busy, or has no quorum: %w", before.Node, err)
	}
	now, err := c.status(ctx, before.address)
	switch {
	case err != nil:
		return mark, err
	case !now.stillLeads(before):
		return mark, errors.New("the leader has changed")
	case now.Identity == "" || now.Round == 0:
		return mark, errors.New("the cluster has no identity yet")
	}

	// The state's time never goes back, so it may be far ahead of its last round's stamp. The later of the two clocks
	// corrects that: one alone could be slow, and would date the state before calls that it has.
	leaderTime := now.Time - int64(now.TimeAhead*float64(time.Second))
	stamp := min(now.Time, max(asked, leaderTime))
	mark = archive.Mark{Round: now.Round, Index: now.Index, Stamp: stamp, Time: asked}
	root, err := hex.DecodeString(now.Root)
	copy(mark.Root[:], root)

	c.leader = now
	c.members = nil
	for _, m := range report.Members {
		c.members = append(c.members, m.HTTP)
		if m.Voter {
			mark.Voters++
		}
	}
	return mark, errors.Join(err, mark.Identity.UnmarshalText([]byte(now.Identity)))
}

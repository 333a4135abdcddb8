package ctl

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/goprogram/gostate"
	"github.com/lockstep-raft/lockstep/internal/replica/prepared"
	"github.com/lockstep-raft/lockstep/node"
)

// MemoryWarnings returns a warning if an upgrade of the named program may need more memory than a replica has. A
// replica that does not answer is left out: the upgrade reports a cluster that cannot be reached.
func (o *ClientOptions) MemoryWarnings(c *cobra.Command, name string, upgrade fsm.Message) []string {
	in, err := o.newInspector(c)
	if err != nil {
		return nil
	}
	defer in.client.Close()
	return in.memoryWarnings(c.Context(), name, upgrade)
}

func (in inspector) memoryWarnings(ctx context.Context, name string, upgrade fsm.Message) []string {
	// The upgrade of a small program need not wait for a replica that hangs.
	if program, found := in.leaderStatus(ctx).canister(name); found && program.MemoryBytes < gostate.LeastCensusBytes {
		return nil
	}
	return askAll(ctx, min(in.timeout, silentAfter), in.client, in.addresses).members().memoryWarnings(name, upgrade)
}

func (s clusterStatus) memoryWarnings(name string, upgrade fsm.Message) []string {
	var short []string
	var most uint64
	for _, r := range s {
		program, found := r.canister(name)
		need := program.UpgradeBytes
		if need > 0 && prepared.IsGuarded(&upgrade) { // the old instance stays until the invariants have answered
			need += program.MemoryBytes * 3 / 2
		}
		if found && r.Status.MemoryLimit > 0 && need > r.Status.MemoryLimit {
			short = append(short, fmt.Sprintf("%s has %d MiB", r.ID, r.Status.MemoryLimit>>20))
			most = max(most, need)
		}
	}
	if len(short) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the upgrade may need about %d MiB of memory on a replica, but %s (by GOMEMLIMIT, "+
		"the cgroup or the host). A replica that is killed for that runs the upgrade again at every start, until it "+
		"gets more", most>>20, strings.Join(short, ", "))}
}

// canister returns the replica's report of a canister, given by name or principal.
func (r replicaStatus) canister(name string) (_ node.CanisterReport, found bool) {
	if r.Status == nil {
		return node.CanisterReport{}, false
	}
	return findCanister(r.Status.Canisters, name, func(c node.CanisterReport) (uint64, string) { return c.ID, c.Name })
}

// findCanister returns the element of list that has the given name or principal. identify returns an element's number
// and name. A name takes precedence over a principal, as it does on the replicas.
func findCanister[T any](list []T, name string, identify func(T) (uint64, string)) (match T, found bool) {
	for _, element := range list {
		number, own := identify(element)
		if own == name {
			return element, true
		}
		if canister.PrincipalText(canister.Principal(number)) == name {
			match, found = element, true
		}
	}
	return match, found
}

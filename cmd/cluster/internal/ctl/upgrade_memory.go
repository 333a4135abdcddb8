package ctl

import (
	"github.com/spf13/cobra"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/preflight"
)

// UpgradeMemory returns the members' figures for an upgrade of a program, given by name or principal. A replica that
// does not answer is left out.
func (o *ClientOptions) UpgradeMemory(c *cobra.Command, name string) (all []preflight.Memory) {
	in, err := o.newInspector(c)
	if err != nil {
		return nil
	}
	defer in.client.Close()

	// The rehearsal of a small program need not wait for a replica that hangs.
	leader := in.leaderStatus(c.Context()).Status
	if leader == nil {
		return nil
	}
	identify := func(c node.CanisterReport) (uint64, string) { return c.ID, c.Name }
	program, _ := findCanister(leader.Canisters, name, identify)
	if program.UpgradeBytes == 0 {
		return nil
	}

	for _, x := range askAll(c.Context(), min(in.timeout, silentAfter), in.client, in.addresses).members().answers() {
		all = append(all, x.UpgradeMemory(program.Name))
	}
	return all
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

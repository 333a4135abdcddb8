package ctl

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/real"
)

// FaultSocket is the name of the socket at which `cluster up --faults` takes requests; see LocalPath.
const FaultSocket = "faults.sock"

// faultsTimeout limits the request for the active faults.
const faultsTimeout = 2 * time.Second

// activeFaults returns the faults of `cluster fault`, if one of the addresses belongs to the user's local cluster.
// Errors are ignored: the faults only explain another result.
func activeFaults(ctx context.Context, addresses []string) []real.LiveFault {
	local, err := FindLocal()
	if err != nil || !local.Faults || !slices.ContainsFunc(addresses, local.hasAddress) {
		return nil
	}

	path, err := LocalPath(FaultSocket)
	if err != nil {
		return nil
	}
	conn, err := DialPrivate(ctx, path)
	if err != nil {
		return nil
	}
	defer conn.Close()

	// The empty request asks for the state.
	var reply struct{ Active []real.LiveFault }
	_ = conn.SetDeadline(time.Now().Add(faultsTimeout))
	if json.NewEncoder(conn).Encode(struct{}{}) != nil || json.NewDecoder(conn).Decode(&reply) != nil {
		return nil
	}
	return reply.Active
}

// faultLines describes each fault, and how it ends.
func faultLines(faults []real.LiveFault) (lines []string) {
	for _, f := range faults {
		until := fmt.Sprintf("until cluster fault heal %d", f.Number)
		if !f.Ends.IsZero() {
			until = "for another " + max(time.Until(f.Ends), 0).Round(100*time.Millisecond).String()
		}
		lines = append(lines, fmt.Sprintf("The fault %q is active %s.", f.Text, until))
	}
	return lines
}

// hasAddress reports whether one of the cluster's replicas serves clients at the address.
func (l LocalCluster) hasAddress(address string) bool {
	return slices.Contains(l.Nodes, strings.Replace(address, "localhost:", "127.0.0.1:", 1))
}

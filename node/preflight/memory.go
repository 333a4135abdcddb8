package preflight

import (
	"fmt"
	"strings"
)

// Memory has a replica's figures for the upgrade of one program, in bytes.
type Memory struct {
	Replica string
	// Limit is what the replica may use, or 0 if that is unknown.
	Limit uint64
	// Upgrade is the replica's estimate of its peak, or 0 for a small program.
	Upgrade uint64
	// Program is the size of the program's memory.
	Program uint64
}

// CheckMemory returns a finding if an upgrade may need more memory than one of the replicas has.
func CheckMemory(replicas []Memory, isGuarded bool) Finding {
	var short []string
	var most uint64
	for _, r := range replicas {
		need := r.Upgrade
		if need > 0 && isGuarded { // the old instance stays until the invariants have answered
			need += r.Program * 3 / 2
		}
		if r.Limit > 0 && need > r.Limit {
			short = append(short, fmt.Sprintf("%s has %d MiB", r.Replica, r.Limit>>20))
			most = max(most, need)
		}
	}
	if len(short) == 0 {
		return Finding{}
	}

	problem := fmt.Sprintf("the upgrade may need about %d MiB of memory on a replica, but %s (by GOMEMLIMIT, the "+
		"cgroup or the host). A replica that is killed for that runs the upgrade again at every start", most>>20,
		strings.Join(short, ", "))
	return Finding{Risk: LowMemory, Problems: []string{problem},
		Fix: "Give those replicas more memory, or delete data."}
}

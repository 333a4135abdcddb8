package ctl

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// estimateAfter is how long status watches a checkpoint transfer before it estimates the time left.
const estimateAfter = 500 * time.Millisecond

// incoming returns the checkpoint transfers that the replica is receiving.
func (r replicaStatus) incoming() []node.TransferReport {
	if r.Status == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.Status.Transfers), func(t node.TransferReport) bool {
		return t.State != "running" || t.Direction != "receiving"
	})
}

// receiving reports whether any replica is receiving a checkpoint.
func (s clusterStatus) receiving() bool {
	return slices.ContainsFunc(s, func(r replicaStatus) bool { return len(r.incoming()) > 0 })
}

// compareWith notes the transfers that each replica was receiving in an earlier status.
func (s clusterStatus) compareWith(earlier clusterStatus) {
	for i := range s {
		for _, r := range earlier {
			if r.Address == s[i].Address {
				s[i].earlier = r.incoming()
			}
		}
	}
}

// transfers describes the progress of each replica that is receiving a checkpoint. It gives the time left only while
// that shrinks: the replica's estimate grows if the transfer stalls, and is 0 from the last byte until the checkpoint
// is installed.
func (s clusterStatus) transfers() (lines []string) {
	for _, r := range s {
		for _, t := range r.incoming() {
			line := fmt.Sprintf("%s is being sent the checkpoint at index %d by %s: %s of %s, %s/s", r.ID, t.Index,
				t.Peer, cli.BytesText(t.Bytes), cli.BytesText(t.Total), cli.BytesText(uint64(t.Rate)))
			shrinks := slices.ContainsFunc(r.earlier, func(was node.TransferReport) bool {
				return was.Started.Equal(t.Started) && timeLeft(t) < timeLeft(was)
			})
			if shrinks && timeLeft(t) > 0 {
				line += fmt.Sprintf(", about %s to go", timeLeft(t))
			}
			lines = append(lines, line+".")
		}
	}
	return lines
}

func timeLeft(t node.TransferReport) time.Duration {
	return time.Duration(t.Remaining * float64(time.Second)).Round(100 * time.Millisecond)
}

package ctl

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// members returns s without the replicas that were removed from the cluster. If that would leave none, it returns s.
func (s clusterStatus) members() clusterStatus {
	left := slices.DeleteFunc(slices.Clone(s), func(r replicaStatus) bool {
		return r.Status != nil && r.Status.State == node.StateRemoved && !s.listed(r.ID)
	})
	if len(left) == 0 {
		return s
	}
	return left
}

// listed reports whether a replica is in the newest membership that any replica reports.
func (s clusterStatus) listed(id string) bool {
	return slices.ContainsFunc(s, func(r replicaStatus) bool {
		return r.Status != nil && !s.outdated(r.Status) &&
			slices.ContainsFunc(r.Status.Peers, func(p node.PeerReport) bool { return p.ID == id })
	})
}

// outdated reports whether another replica of the same cluster knows of a later membership change than the replica x
// does. Older releases report index 0 for the bootstrap configuration, so 0 is treated as its real index, 1.
func (s clusterStatus) outdated(x *node.StatusReport) bool {
	return slices.ContainsFunc(s, func(r replicaStatus) bool {
		return r.Status != nil && sameCluster(r.Status, x) && r.Status.MembersIndex > max(x.MembersIndex, 1)
	})
}

// catchingUp reports whether a running replica that has a leader is joining, or lags by more than a second. A smaller
// lag is normal under load.
func (s clusterStatus) catchingUp(x *node.StatusReport) bool {
	return x.State == node.StateRunning && x.Leader != "" &&
		(x.Joining || slices.ContainsFunc(s, func(r replicaStatus) bool {
			return r.Status != nil && r.Status.Round > x.Round && time.Duration(r.Status.Time-x.Time) > time.Second
		}))
}

// progress returns a one-word summary of a replica's replication progress.
func (s clusterStatus) progress(x *node.StatusReport) string {
	switch {
	case x.State != node.StateRunning:
		return "-"
	case x.Leader == "":
		return "no-leader"
	case s.catchingUp(x):
		return fmt.Sprint("catching-up:", s.newest()-x.Round)
	}
	return "up-to-date"
}

func vote(x *node.StatusReport) string {
	if x.NonVoter || x.Joining || x.State != node.StateRunning {
		return "no"
	}
	return "yes"
}

var commitInVersion = regexp.MustCompile(`^(?:.*[-.]\d{14}-)?([0-9a-f]{12})[0-9a-f]*`)

// shortProgram abbreviates the commit hash in a version, if it has one.
func shortProgram(version string) string { return commitInVersion.ReplaceAllString(version, "$1") }

// changes describes passing conditions: replicas that are catching up, do not know the term or the leader, or run slow
// methods, and what a membership change is waiting for.
func (s clusterStatus) changes() (lines []string) {
	for _, r := range s {
		x := cmp.Or(r.Status, &node.StatusReport{})
		if s.catchingUp(x) {
			lines = append(lines, fmt.Sprintf("%s is catching up; rounds left: %d.", r.ID, s.newest()-x.Round))
		}
		if x.TermWait != "" {
			lines = append(lines, r.ID+" does not know the Raft term, and acknowledges nothing: "+x.TermWait+".")
		} else if x.State == node.StateRunning && x.Leader == "" && x.Founding == "" && s.led() {
			lines = append(lines, r.ID+" does not hear the leader.")
		}
		if len(x.SlowQueries) > 0 {
			lines = append(lines, r.ID+" is running slow queries: "+cli.Escape(strings.Join(x.SlowQueries, ", "),
				"")+".")
		}
		if len(x.Optimizing) > 0 {
			lines = append(lines, r.ID+" is optimizing the next version of "+
				cli.Escape(strings.Join(x.Optimizing, ", "), "")+".")
		}
		if x.Busy != nil {
			lines = append(lines, fmt.Sprintf("%s is busy: round %d has run for %.1f s, and is in %s.",
				r.ID, x.Round+1, x.Busy.Seconds, cli.Escape(strings.Join(x.Busy.Methods, ", "), "")))
		}
		if x.ChangeWaits != "" {
			lines = append(lines, "A change of members waits: "+x.ChangeWaits+".")
		}
	}
	return lines
}

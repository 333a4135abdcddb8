package ctl

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/node"
)

// watching returns a statusWatch for a cluster without faults.
func watching(look func() clusterStatus, read func() bool) statusWatch {
	return statusWatch{look: look, read: read, faults: func() []real.LiveFault { return nil }}
}

func TestStatusEstimatesOnlyWhileTheTimeShrinks(t *testing.T) {
	for name, test := range map[string]struct {
		remaining func(seconds float64) float64
		want      int // estimates among the reports after 1, 6 and 11 seconds
	}{
		"advancing":      {remaining: func(s float64) float64 { return 60 - s }, want: 3},
		"stalled":        {remaining: func(s float64) float64 { return 1 + s }, want: 0},
		"all bytes sent": {remaining: func(s float64) float64 { return max(3-s, 0) }, want: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			w := watching(func() clusterStatus {
				transfer := node.TransferReport{State: "running", Direction: "receiving", Started: began,
					Remaining: test.remaining(time.Since(began).Seconds())}
				return clusterStatus{{Status: &node.StatusReport{Transfers: []node.TransferReport{transfer}}}}
			}, nil)
			w.faults = func() []real.LiveFault { return []real.LiveFault{{Number: 4, Text: "slow-install nodes=3"}} }

			var out strings.Builder
			w.awaitUpToDate(13*time.Second, &out)
			if strings.Count(out.String(), "to go") != test.want || strings.Count(out.String(), "fault heal 4") != 3 {
				t.Errorf("%s: want %d estimates, and the fault in each report:\n%s", name, test.want, &out)
			}
		})
	}
}

// All replicas must have what was acknowledged before, which shows after a read. What comes later is not waited for.
func TestStatusWaits(t *testing.T) {
	look := func(rounds ...uint64) (s clusterStatus) {
		for i, round := range rounds {
			r := replicaStatus{Status: &node.StatusReport{State: node.StateRunning, Role: "follower", Round: round, Joining: round == 3}}
			if i == 0 {
				r.Status.Role = "leader"
			}
			if round == 0 {
				r.Status = nil
			}
			s = append(s, r)
		}
		return s
	}
	looks := []clusterStatus{look(0, 0, 0), look(2, 2, 2), look(2, 2, 2), look(9, 0, 5), look(10, 3, 8), look(11, 8, 10), look(12, 9, 11), look(13, 13, 13)}
	n := 0
	last, ok := watching(func() clusterStatus { n++; return looks[n-1] }, func() bool { return n > 2 }).awaitUpToDate(waitForEver, io.Discard)
	if !ok || n != 7 || last.newest() != 12 {
		t.Errorf("%v after %d looks, at round %d", ok, n, last.newest())
	}
	for what, spoil := range map[string]func(*replicaStatus){
		"does not answer":         func(r *replicaStatus) { r.Status = nil },
		"follows another leader":  func(r *replicaStatus) { r.Status.Leader = "other" },
		"waits for its vote":      func(r *replicaStatus) { r.Status.Change = "joining" },
		"alone knows of a change": func(r *replicaStatus) { r.Status.MembersIndex = 7 },
	} {
		s := look(5, 5, 5)
		spoil(&s[1])
		if _, ok := watching(func() clusterStatus { return s }, func() bool { return true }).awaitUpToDate(0, io.Discard); ok {
			t.Errorf("all are up to date, though a replica %s", what)
		}
	}
}

// The released columns keep their positions, and the remainder is one word.
func TestStatusShowsWhatIsLeft(t *testing.T) {
	var s clusterStatus
	for _, x := range []node.StatusReport{{Node: "n1", Role: "leader", Round: 900, Time: 9e9}, {Node: "n2", Role: "follower", Round: 898, Time: 8.99e9},
		{Node: "n3", Role: "follower", Round: 100, Time: 1e9, NonVoter: true, Program: "v0.0.0-20260101000000-0123456789ab"}} {
		x.State, x.Leader = node.StateRunning, "n1"
		s = append(s, replicaStatus{ID: x.Node, Address: "h:1", Status: &x})
	}
	var out strings.Builder
	if err := s.print(&out, false); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"LAG ROOT CHECKPOINT TRACKER VOTE PROGRESS PROGRAM", "898 2 - - - yes up-to-date -", "100 800 - - - no catching-up:800 0123456789ab", "n3 is catching up; rounds left: 800."} {
		if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}

// Before its first election a cluster has lost nothing.
func TestStatusAdvisesNoRescueOfANewCluster(t *testing.T) {
	founder := replicaStatus{Status: &node.StatusReport{State: node.StateRunning, Joining: true, Raft: node.RaftIndexes{Last: 1}}}
	if lines := (clusterStatus{founder, founder, {}}).wayOut(); len(lines) != 1 || !strings.Contains(lines[0], "is new") {
		t.Errorf("%q", lines)
	}
}

// A new cluster's first round may come after the read. The wait must not end with a table that says "catching-up".
func TestStatusWaitsForWhoCatchesUp(t *testing.T) {
	s := clusterStatus{
		{Status: &node.StatusReport{State: node.StateRunning, Role: "leader", Leader: "n1", Round: 1, Time: int64(time.Hour)}},
		{Status: &node.StatusReport{State: node.StateRunning, Role: "follower", Leader: "n1"}},
	}
	if s.reached(0) {
		t.Error("the wait ends while a follower catches up")
	}
	if s[1].Status.Round, s[1].Status.Time = 1, int64(time.Hour); !s.reached(0) {
		t.Error("the wait goes on after the follower has caught up")
	}
}

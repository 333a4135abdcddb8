package chaos

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/localcluster"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/text/display"
)

// Progress is a snapshot of a run in progress.
type Progress struct {
	// Elapsed is how long the clients have been running.
	Elapsed time.Duration `json:"elapsed_ns"`
	// RoundsPerSecond and MessagesPerSecond are averages over the time since the previous Progress.
	RoundsPerSecond   float64 `json:"rounds_per_second"`
	MessagesPerSecond float64 `json:"messages_per_second"`
	// Latency is that of the updates acknowledged since the last Progress.
	Latency Latency `json:"latency"`
	// Compared is the number of rounds on which at least two replicas have agreed so far.
	Compared uint64            `json:"compared"`
	Replicas []ReplicaProgress `json:"replicas"`
	// Checkpoint is the round of the newest checkpoint of any replica.
	Checkpoint fsm.RoundNumber `json:"checkpoint"`

	// agreed is the newest round for which every replica has reported the same root, or zero.
	agreed fsm.Attestation
}

// ReplicaProgress is a snapshot of one replica.
type ReplicaProgress struct {
	Name  string          `json:"name"`
	State string          `json:"state"`
	PID   int             `json:"pid"`
	Round fsm.RoundNumber `json:"round"`
	Root  Root            `json:"root"`
	// CheckpointFailure is the error of the replica's last attempt to take a checkpoint, if that failed.
	CheckpointFailure string `json:"checkpoint_failure,omitempty"`
}

// States shown for a replica that is not ready. It is starting until its new process responds, and joining while it
// catches up from an empty directory.
const (
	stateStarting = "starting"
	stateJoining  = "joining"
)

// progressOf returns the progress of each replica.
func progressOf(views []ReplicaView, processes []localcluster.ProcessStatus) Progress {
	var p Progress
	for i, v := range views {
		r := ReplicaProgress{Name: v.Name, State: v.Report.Role, PID: processes[i].PID, Round: v.Reported, Root: v.Root,
			CheckpointFailure: v.Report.CheckpointFailure}
		switch {
		case processes[i].State != localcluster.ProcessRunning:
			r.State = string(processes[i].State)
		case v.Report.Diverged:
			r.State = string(localcluster.ProcessDiverged)
		case !v.Reachable:
			r.State = stateUnreachable
		case v.Report.PID != 0 && v.Report.PID != r.PID:
			r.State = stateStarting
		case v.Report.Joining && v.Report.Role != "leader":
			r.State, r.Round, r.Root = stateJoining, v.Report.Round, v.Report.Root
		}
		p.Replicas = append(p.Replicas, r)
		p.Checkpoint = max(p.Checkpoint, v.Report.Checkpoint)
	}
	return p
}

// replicasALine is how many replicas fit into a line of 80 columns.
const replicasALine = 3

// Lines formats the progress: one line about the cluster, one with the newest round that all have agreed on, then the
// replicas, three to a line. Their own roots are left out: replicas are at different rounds, so those differ.
func (p Progress) Lines() []string {
	lines := []string{fmt.Sprintf("%.1fs  %s rounds/s  %s msg/s  p50 %s p99 %s  %s compared  ckpt %d",
		p.Elapsed.Seconds(), number(uint64(p.RoundsPerSecond+0.5)), number(uint64(p.MessagesPerSecond+0.5)),
		duration(p.Latency.P50), duration(p.Latency.P99), number(p.Compared), p.Checkpoint), p.agreedText()}
	for some := range slices.Chunk(p.Replicas, replicasALine) {
		var texts []string
		for _, r := range some {
			texts = append(texts, fmt.Sprintf("%s %s %d", r.Name, r.State, r.Round))
		}
		lines = append(lines, strings.Join(texts, "  "))
	}
	for _, r := range p.Replicas {
		if r.CheckpointFailure != "" {
			lines = append(lines, fmt.Sprintf("%s CANNOT TAKE CHECKPOINTS: %s", r.Name, r.CheckpointFailure))
		}
	}
	return lines
}

func (p Progress) agreedText() string {
	switch {
	case len(p.Replicas) == 1:
		return "one replica: nothing to compare"
	case p.agreed.Round == 0:
		return "no round is reported by all replicas yet"
	}
	return fmt.Sprintf("all agree on round %d, root %s", p.agreed.Round, Root(p.agreed.Root).Short(8))
}

// duration formats d, rounded to about three significant digits.
func duration(d time.Duration) string {
	switch {
	case d >= 10*time.Second:
		return d.Round(100 * time.Millisecond).String()
	case d >= time.Second:
		return d.Round(10 * time.Millisecond).String()
	case d >= 10*time.Millisecond:
		return d.Round(100 * time.Microsecond).String()
	case d >= time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	}
	return d.Round(time.Microsecond).String()
}

// number formats n with thousands separators.
func number(n uint64) string { return display.Count(n, "") }

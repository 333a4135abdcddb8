package ctl

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/real"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

// waitForEver is the timeout of --wait without a value.
const waitForEver = 100 * 365 * 24 * time.Hour

// waitValue is the value of --wait: a duration or "forever".
type waitValue time.Duration

func (*waitValue) Type() string { return "duration" }

func (w *waitValue) String() string {
	if *w == 0 {
		return "0" // pflag omits this default from the help
	}
	return time.Duration(*w).String()
}

func (w *waitValue) Set(text string) (err error) {
	d := waitForEver
	if text != "forever" {
		d, err = time.ParseDuration(text)
	}
	*w = waitValue(d)
	return err
}

// statusWatch observes a cluster for the status command.
type statusWatch struct {
	// look fetches the status of all replicas, and faults the active faults of `cluster fault`.
	look   func() clusterStatus
	faults func() []real.LiveFault
	// read attempts a linearizable read.
	read func() bool
}

// once returns the status without --wait. It looks twice if a checkpoint is under way, to see whether that advances.
func (w statusWatch) once() clusterStatus {
	first := w.look()
	if !first.receiving() {
		return first
	}
	time.Sleep(estimateAfter)
	second := w.look()
	second.compareWith(first)
	return second
}

// awaitUpToDate implements status --wait. It polls until all members are running, follow one leader and have every
// write that was acknowledged earlier, or until the timeout. It gives up early on divergence, lost commits or denied
// access. It returns the last status, and periodically prints what it is waiting for.
//
// The round that the members must reach is known only after such a read: replicas that have all just restarted agree on
// the round of their checkpoints, which may be stale.
func (w statusWatch) awaitUpToDate(within time.Duration, progress io.Writer) (last clusterStatus, ok bool) {
	began, nextReport := time.Now(), time.Second
	var reported clusterStatus // the status of the last report, or else the first one
	for goal, known := uint64(0), false; ; time.Sleep(100 * time.Millisecond) {
		if last = w.look(); !known && last.led() && w.read() {
			last = w.look()
			goal, known = last.newest(), last.led()
		}
		last.compareWith(reported)
		if reported == nil {
			reported = last
		}

		waited := time.Since(began)
		if ok = known && last.reached(goal); ok || waited > within || last.diverged() || last.lockedOut() ||
			len(last.lostCommits()) > 0 {
			return last, ok
		}
		if waited <= nextReport {
			continue
		}

		if lines := append(last.troubles(), faultLines(w.faults())...); len(lines) > 0 {
			reported = last
			label := "waiting: "
			for _, line := range lines {
				fmt.Fprintln(progress, cli.Hang(progress, label, line))
				label = strings.Repeat(" ", len(label))
			}
			nextReport = waited + 5*time.Second
		}
	}
}

// newest returns the highest round of any replica.
func (s clusterStatus) newest() (round uint64) {
	for _, r := range s {
		if r.Status != nil {
			round = max(round, r.Status.Round)
		}
	}
	return round
}

// reached reports whether the cluster is healthy and every member has applied the given round. No member may be
// catching up, or be part of a membership change.
func (s clusterStatus) reached(round uint64) bool {
	s = s.members()
	for _, r := range s {
		if r.Status == nil || r.Status.Joining || s.catchingUp(r.Status) || r.Status.Round < round ||
			r.Status.Change != "" || r.Status.Leader != s[0].Status.Leader || s.outdated(r.Status) ||
			r.Status.Raft.Commit < r.Status.Raft.CommitAtStart {
			return false
		}
	}
	return s.led() && s.judgeReplicas() == nil
}

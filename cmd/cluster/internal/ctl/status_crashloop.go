package ctl

import (
	"fmt"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// CrashLoopAdvice describes the replicas that keep dying in one round, as cluster status does. reports are those of the
// replicas that answer.
func CrashLoopAdvice(reports []node.StatusReport) []string {
	s := statusOf(reports).members()
	return append(s.crashLoops(), s.crashLoopRescue()...)
}

// crashLoops returns a line for each replica that keeps dying in one round.
func (s clusterStatus) crashLoops() (lines []string) {
	for _, x := range s.answers() {
		if loop := x.CrashLoop; loop != nil {
			lines = append(lines, fmt.Sprintf("%s HAS DIED %d TIMES IN ROUND %d (%s), and runs it again at every "+
				"start. The usual cause is a lack of memory: give it more.",
				x.Node, loop.Deaths, loop.Round, cli.Escape(strings.Join(loop.Calls, ", "), "")))
		}
	}
	return lines
}

// crashLoopRescue returns the commands that drop the round in which replicas keep dying. It returns nil while a majority
// runs: the cluster then goes on, and more memory for the others loses nothing.
func (s clusterStatus) crashLoopRescue() []string {
	var from *node.StatusReport
	for _, x := range s.answers() {
		if x.CrashLoop != nil && (from == nil || x.CrashLoop.Round < from.CrashLoop.Round) {
			from = x
		}
	}
	if from == nil {
		return nil
	}

	members := s.membership()
	isRunning := func(r replicaStatus) bool {
		return r.Status != nil && r.Status.State == node.StateRunning && r.Status.CrashLoop == nil
	}
	if members.isQuorum(members.voters.filter(isRunning)) {
		return nil
	}

	round := from.CrashLoop.Round
	dropped := fmt.Sprintf("round %d", round)
	if newest := s.newest(); newest > round { // a replica with enough memory has gone on
		dropped = fmt.Sprintf("rounds %d to %d", round, newest)
	}
	advice := fmt.Sprintf("No majority is running. If you cannot start one with more memory, go back to round %d. "+
		"That DROPS %s and all later ones, with their calls, even those that were answered. Stop all replicas, make "+
		"new folders, and start the replicas with them:", round-1, dropped)
	return append([]string{advice}, rescueUpTo(from, round-1)...)
}

package ctl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// CrashLoopAdvice describes the replicas that keep dying in one round, as cluster status does. reports are those of the
// replicas that answer. rescue has the commands for a new cluster, if they apply.
func CrashLoopAdvice(reports []node.StatusReport) (loops, rescue []string) {
	s := statusOf(reports).members()
	return s.crashLoops(), s.crashLoopRescue()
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

// crashLoopRescue returns the commands for a new cluster that need not run the round in which replicas keep dying.
// It returns nil while a majority may run: the cluster then goes on, and more memory for the others loses nothing.
func (s clusterStatus) crashLoopRescue() []string {
	// A replica with little memory may have been left behind long ago, so the latest round counts.
	var dying *node.StatusReport
	for _, x := range s.answers() {
		if x.CrashLoop != nil && (dying == nil || x.CrashLoop.Round > dying.CrashLoop.Round) {
			dying = x
		}
	}

	// A replica that is starting does not say yet how far it has got.
	isStarting := func(x *node.StatusReport) bool { return x.State == node.StateStarting }
	if dying == nil || s.mayHaveMajority() || slices.ContainsFunc(s.answers(), isStarting) {
		return nil
	}

	const (
		intro = "Too few replicas answer and stay alive for a majority. If you cannot give them more memory, "
		steps = " Stop all replicas, make new folders, and start the replicas with them:"
	)
	round := dying.CrashLoop.Round
	if furthest := s.furthestPast(dying); furthest != nil {
		advice := fmt.Sprintf("go on from the folder of %s, which has finished round %d. That drops only "+
			"the rounds that it lacks, and the import needs as much memory as that replica.", furthest.Node, round)
		flag, warning := acceptLoss(furthest, furthest.DataDir, s.answers()...)
		return slices.Concat([]string{intro + advice + steps}, rescueCommands(furthest, flag), warning)
	}

	advice := fmt.Sprintf("go back to round %d. That DROPS round %d and all later ones, with their calls, even those "+
		"that a replica which is down now has answered.", round-1, round)
	return append([]string{intro + advice + steps}, rescueCommands(dying, fmt.Sprint(" --to ", round-1))...)
}

// furthestPast returns the most advanced replica that has finished the round in which dying keeps dying, or nil.
func (s clusterStatus) furthestPast(dying *node.StatusReport) (furthest *node.StatusReport) {
	progress := func(x *node.StatusReport) uint64 { return max(x.Index, x.Raft.CommitAtStart) }
	for _, x := range s.answers() {
		// A restarted replica replays its log only under a leader, but knows how far it had got.
		gotFurther := dying.State == node.StateRunning && x.Raft.CommitAtStart > dying.Raft.CommitAtStart
		hasFinished := x.Round >= dying.CrashLoop.Round || gotFurther
		if hasFinished && x.CrashLoop == nil && (furthest == nil || progress(x) > progress(furthest)) {
			furthest = x
		}
	}
	return furthest
}

// mayHaveMajority reports whether a majority runs without a crash loop, or a replica follows a leader that this machine
// cannot reach.
func (s clusterStatus) mayHaveMajority() bool {
	members := s.membership()
	isHealthy := func(r replicaStatus) bool { return r.isRunning() && r.Status.CrashLoop == nil }
	if members.isQuorum(members.voters.filter(isHealthy)) {
		return true
	}

	return slices.ContainsFunc(members.all, func(r replicaStatus) bool {
		follows := func(x *node.StatusReport) bool { return x.Leader == r.ID }
		return r.Status == nil && slices.ContainsFunc(s.answers(), follows)
	})
}

package ctl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
)

// CrashLoopAdvice describes the replicas that keep dying in one round, as cluster status does. reports are those of the
// replicas that answer. hasRescue is set if the lines end with the commands for a new cluster.
func CrashLoopAdvice(reports []node.StatusReport) (lines []string, hasRescue bool) {
	s := statusOf(reports).members()
	rescue := s.crashLoopRescue()
	return append(s.crashLoops(), rescue...), rescue != nil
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

// crashLoopRescue returns the commands that make a new cluster without the round in which replicas keep dying. It
// returns nil while a majority may run: the cluster then goes on, and more memory for the others loses nothing.
func (s clusterStatus) crashLoopRescue() []string {
	// A replica with little memory may have been left behind long ago, so the latest round counts.
	var dying *node.StatusReport
	for _, x := range s.answers() {
		if x.CrashLoop != nil && (dying == nil || x.CrashLoop.Round > dying.CrashLoop.Round) {
			dying = x
		}
	}
	if dying == nil || s.mayHaveMajority() {
		return nil
	}

	const (
		intro = "Too few replicas answer and stay alive for a majority. If you cannot give them more memory, "
		steps = " Stop all replicas, make new folders, and start the replicas with them:"
	)
	round := dying.CrashLoop.Round
	for _, x := range s.answers() {
		if x.Round >= round && x.Round == s.newest() {
			advice := fmt.Sprintf("go on from the folder of %s, which has finished round %d. That drops only "+
				"the rounds that it lacks, and the import needs as much memory as that replica.", x.Node, round)
			return append([]string{intro + advice + steps}, rescueCommands(x, "")...)
		}
	}

	advice := fmt.Sprintf("go back to round %d. That DROPS round %d and all later ones, with their calls, even those "+
		"that a replica which is down now has answered.", round-1, round)
	return append([]string{intro + advice + steps}, rescueCommands(dying, fmt.Sprint(" --to ", round-1))...)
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

package offline

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
)

func TestBackup_StaleIncludesTheLog(t *testing.T) {
	scenario(t, func(s *site) {
		s.backup()
		s.mustWrite(5)
		leader := s.hosts["n1"].node.Status().Leader
		status := s.hosts[leader].node.Status()
		s.stop(s.members...)
		s.start(leader)
		o := s.ask("backup --stale --json " + s.newPath("backup"))
		s.expect(o, cli.ExitOK, fmt.Sprintf(`"log_rounds": ?%d\b`, status.Round-status.Checkpoints.Round))
		s.restore(s.staleBackup(leader), s.members...)
	})
}

// No checkpoint exists before the first 1024 rounds.
func TestBackup_StaleWithoutCheckpoint(t *testing.T) {
	scenario(t, func(s *site) {
		s.stop("n1")
		s.mustWrite(3)
		s.stop(s.members...)
		s.start("n1", "n2")
		behind := "backup --stale --node " + peer("n1").HTTP + " " + s.newPath("backup")
		s.expect(s.run(behind), cli.ExitFault, "the log of n2 goes further", "--accept lost-writes")
		s.succeeds(s.run(behind + " --accept lost-writes"))

		// The first replica that answers is n1.
		path := s.newPath("backup")
		s.succeeds(s.ask("backup --stale --with-log " + path))
		s.restore(source{"restore " + path, maps.Clone(s.want)}, s.members...)
	})
}

// The checkpoint then ends with a membership change, which no replica applies again.
func TestBackup_AfterAMemberChangeBlocksNoRead(t *testing.T) {
	scenario(t, func(s *site) {
		s.succeeds(s.ask("member replace n3"))
		s.wipe("n3")
		s.heal()
		for _, id := range s.members {
			s.succeeds(s.run("backup --stale " + s.newPath("backup") + " --node " + peer(id).HTTP))
		}
		s.stop(s.members...)
		s.heal()
	})
}

func TestBackup_WaitsForARestartingReplica(t *testing.T) {
	for _, flags := range []string{"", "--stale "} {
		scenario(t, func(s *site) {
			s.backup()
			id := s.hosts["n1"].node.Status().Leader
			s.stop(s.members...)
			line := "backup " + flags + s.newPath("backup") + " --node " + peer(id).HTTP
			s.expect(s.run(line+" --timeout 3s"), cli.ExitFault, "connection refused")
			done := make(chan output)
			other := &site{t: s.t, net: s.net, root: s.root}
			go func() { done <- other.run(line + " --timeout 1m") }()
			time.Sleep(10 * time.Second)
			s.start(s.members...)
			s.succeeds(<-done)
		})
	}
}

package offline

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/layout"
)

// The old member has more log entries than the restored cluster.
func TestStatus_AdvisesReplacingAnOldMember(t *testing.T) {
	scenario(t, func(s *site) {
		backup := s.backup()
		s.mustWrite(20)
		s.restore(backup, "n1", "n2")
		s.start("n3")
		o := s.ask("status")
		s.expect(o, cli.ExitUndecided, "The cluster of n1, n2 has a majority.\nReplace n3: stop it, move ")
		if strings.Contains(o.stdout, "cluster import") {
			s.t.Errorf("it advises a rebuild:\n%s", o.stdout)
		}
		s.succeeds(s.run("backup " + s.newPath("backup") + " --node " + strings.Join(addresses("n3", "n1"), ",")))
		o = s.ask("backup --stale " + s.newPath("backup") + " --node " + addresses("n3")[0])
		s.expect(o, cli.ExitOK, "n1 belongs to another cluster than n3")
		s.heal()
	})
}

func TestStatus_ReportsLostCommits(t *testing.T) {
	for _, later := range []int{0, 1} {
		t.Run(fmt.Sprint(later, " writes later"), func(t *testing.T) {
			scenario(t, func(s *site) {
				s.stop("n2", "n3")
				older := s.copyOf(s.hosts["n2"].folder)
				s.start("n2")
				s.mustWrite(5)
				acknowledged := maps.Clone(s.want)
				s.stop("n1")
				s.replaceFolder("n2", older)
				s.start("n2", "n3")
				s.rolledBack, s.sessions = true, nil
				s.mustWrite(later)
				for range 2 { // the report outlasts a restart
					s.start("n1")
					time.Sleep(20 * time.Second)
					s.expect(s.ask("status"), cli.ExitBad, "COMMITTED ENTRIES WERE LOST")
					s.stop("n1")
				}
				s.start("n1")
				kept := s.copyOf(folder{dir: adviceLost.FindStringSubmatch(s.ask("status").stdout)[1]})
				s.heal()
				s.restore(source{"import " + kept.dir, acknowledged}, s.members...)
			})
		})
	}
}

// Only n2 knows that the log of n3 lacks committed entries, and it has lost them itself.
func TestRescuesAfterAnOutdatedLogNameTheLoss(t *testing.T) {
	scenario(t, func(s *site) {
		s.stop("n2")
		older := s.copyOf(s.hosts["n2"].folder)
		s.start("n2")
		s.mustWrite(2)
		time.Sleep(time.Second)
		s.stop("n3")
		s.mustWrite(5)
		time.Sleep(time.Second)
		s.stop("n1", "n2")
		s.must(os.Rename(filepath.Join(older.dir, layout.LogFile), filepath.Join(s.hosts["n2"].dir, layout.LogFile)))
		s.start("n2", "n3")
		time.Sleep(5 * time.Second)

		s.expect(s.ask("status"), cli.ExitUndecided, "of n3, up to", "--accept lost-writes", "MAY LACK ACKNOWLEDGED")
		backup := "backup --stale " + s.newPath("backup")
		s.expect(s.ask(backup), cli.ExitFault, "the log of n3 lacks entry", "--accept lost-writes")
		s.succeeds(s.ask(backup + " --accept lost-writes"))
		for _, command := range []string{"list", backup + "2", backup + "2 --accept lost-writes"} {
			s.expect(s.run(command+" --node "+peer("n2").HTTP), cli.ExitFault, "n2 has lost committed log entries")
		}
		s.heal()
	})
}

// A deposed leader's uncommitted entries are truncated without an alarm.
func TestStatus_OrdinaryTruncationIsNoLoss(t *testing.T) {
	scenario(t, func(s *site) {
		leader := s.hosts["n1"].node.Status().Leader
		s.stop(except(s.members, leader)...)
		if s.writeOne() != 0 {
			s.t.Fatal("a write without a majority was acknowledged")
		}
		if raft := s.hosts[leader].node.Status().Raft; raft.Last <= raft.Commit {
			s.t.Fatalf("the leader has no uncommitted entry: %+v", raft)
		}
		s.stop(leader)
		s.start(except(s.members, leader)...)
		s.mustWrite(2)
		s.heal()
	})
}

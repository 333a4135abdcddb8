package offline

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/recovery/archive"
	"github.com/lockstep-raft/lockstep/recovery/follow"
)

// whileArchiving writes an archive during do, and returns the warnings. The writer is told of only one replica.
func (s *site) whileArchiving(dir, id string, do func()) string {
	w, err := archive.OpenWriter(dir)
	s.must(err)
	defer w.Close()
	clients := map[string]*node.Client{}
	for _, address := range addresses("n1", "n2", "n3", "n4") {
		clients[address], err = node.NewClient(node.ClientConfig{Addresses: []string{address}, Dial: s.net.DialContext})
		s.must(err)
		defer clients[address].Close()
	}

	var warnings strings.Builder
	config := follow.Config{Interval: time.Second, Timeout: time.Minute,
		Addresses: func() []string { return addresses(id) },
		Client:    func(address string) (*node.Client, error) { return clients[address], nil },
		OnBase:    func(string, *archive.Received) {},
		Inform:    func(string) {},
		Warn:      func(text string) { fmt.Fprintln(&warnings, text) }}
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- follow.Run(ctx, w, config) }()

	time.Sleep(3 * time.Second)
	do()
	stop()
	s.must(<-ended)
	return warnings.String()
}

// withSmallLogs restarts the cluster with a checkpoint every 7 rounds, and 40 more entries in its logs.
func (s *site) withSmallLogs() {
	s.stop(s.members...)
	s.config.CheckpointEvery = 7
	s.config.TrailingLogs = 40
	s.start(s.members...)
	s.mustWrite(1)
}

// writeSlowly leaves time for checkpoints and polls between its writes.
func (s *site) writeSlowly(n int) {
	for range n {
		s.mustWrite(1)
	}
}

// noteMoment returns the present time, and the pattern of a restore to it.
func (s *site) noteMoment(id string) (at, pattern string) {
	time.Sleep(time.Second)
	defer time.Sleep(time.Second)
	status := s.hosts[id].node.Status()
	return time.Now().Format(time.RFC3339Nano),
		fmt.Sprintf("round %d, root %s\nthe root is verified", status.Round, status.Root)
}

func (s *site) intoNew(command string) output {
	return s.run(command + " --nodes 1 --data " + s.newPath("data"))
}

func TestArchive_OutlivesAllItsFirstMembers(t *testing.T) {
	atSite(t, 1, func(s *site) {
		s.withSmallLogs()
		dir := s.newPath("archive")
		moments := map[string]string{}
		warnings := s.whileArchiving(dir, "n1", func() {
			s.members = append(s.members, "n4")
			s.hosts["n4"] = &host{id: "n4", folder: s.emptyFolder()}
			s.start("n4")
			s.succeeds(s.ask(fmt.Sprintf("member add n4=%s,%s", peer("n4").Raft, peer("n4").HTTP)))
			time.Sleep(time.Minute)

			for _, id := range []string{"n1", "n2", "n3"} {
				s.succeeds(s.ask("member remove " + id))
				time.Sleep(callTimeout)
				s.stop(id)
				s.members = except(s.members, id)
				s.writeSlowly(15)
				at, pattern := s.noteMoment("n4")
				moments[at] = pattern
			}
		})

		if strings.Contains(warnings, "new history") {
			s.t.Error(warnings)
		}
		for at, pattern := range moments {
			s.expect(s.intoNew("restore "+dir+" --to "+at), cli.ExitOK, pattern)
		}
	})
}

func TestArchive_LongAbsenceIsAGap(t *testing.T) {
	atSite(t, 1, func(s *site) {
		s.withSmallLogs()
		dir := s.newPath("archive")
		s.whileArchiving(dir, "n2", func() { s.writeSlowly(2) })
		s.writeSlowly(80) // twice as much as the logs would keep by themselves
		if warnings := s.whileArchiving(dir, "n2", func() {}); warnings != "" {
			s.t.Errorf("after a short absence: %s", warnings)
		}

		time.Sleep(6 * time.Minute) // the replicas give up on the writer
		s.writeSlowly(30)
		inGap, _ := s.noteMoment("n2")
		s.writeSlowly(30)
		if warnings := s.whileArchiving(dir, "n2", func() {}); !strings.Contains(warnings, "leaves a gap") {
			s.t.Errorf("after a long absence: %s", warnings)
		}

		_, newest := s.noteMoment("n2")
		s.expect(s.intoNew("restore "+dir), cli.ExitOK, newest, "warning: the archive has a gap")
		s.expect(s.intoNew("restore "+dir+" --to "+inGap), cli.ExitFault, `outside.*\n.*/0001-.*\n.*/0002-`)
	})
}

func TestImport_FromABackup(t *testing.T) {
	atSite(t, 1, func(s *site) {
		s.withSmallLogs()
		old, recent := s.newPath("backup"), s.newPath("backup")
		s.succeeds(s.ask("backup " + old))
		s.writeSlowly(40)
		s.succeeds(s.ask("backup " + recent))
		s.writeSlowly(2)
		at, pattern := s.noteMoment("n1")
		s.writeSlowly(20)

		// A checkpoint of the last round would verify its root. The rounds of checkpoints vary with scheduling.
		if status := s.hosts["n1"].node.Status(); status.Checkpoints.Round == status.Round {
			s.mustWrite(1)
		}

		command := "import " + s.hosts["n1"].dir
		s.expect(s.intoNew(command+" --to "+at), cli.ExitFault, "in use")
		s.stop("n1")
		s.mustWrite(1)
		newer := s.newPath("backup")
		s.succeeds(s.ask("backup " + newer))
		s.stop(s.members...)

		s.expect(s.intoNew(command+" --from "+newer), cli.ExitFault, "is newer than the log")
		s.expect(s.intoNew(command+" --to "+at), cli.ExitFault, "outside the rounds that are kept")
		s.expect(s.intoNew(command+" --to "+at+" --from "+old), cli.ExitFault, "does not reach back")
		s.expect(s.intoNew(command+" --to "+at+" --from "+recent), cli.ExitOK, pattern, "left out: .*ledger.put")

		s.expect(s.intoNew(command+" --to 5"), cli.ExitFault, "no longer kept.*import --from")
		s.expect(s.intoNew(command), cli.ExitOK, "the root is unverified")

		time.Sleep(time.Hour)
		s.expect(s.intoNew(command+" --to '1m ago'"), cli.ExitOK, "warning: the log of .* ends before")
		s.expect(s.intoNew(command+" --to '2100-01-01 14:03'"), cli.ExitFault, "outside")
	})
}

package offline

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/node/link"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// scenario runs do at a site that takes checkpoints only for backups.
func scenario(t *testing.T, do func(*site)) {
	atSite(t, 1, func(s *site) {
		s.stop(s.members...)
		s.config.CheckpointEvery = 1000
		s.heal()
		do(s)
	})
}

// expect checks a command's exit code, and patterns in all that it has printed.
func (s *site) expect(o output, code int, patterns ...string) {
	s.t.Helper()
	for _, pattern := range append(patterns, "") {
		if o.code != code || !regexp.MustCompile(pattern).MatchString(o.stdout+o.stderr) {
			s.t.Fatalf("want exit code %d and %q, got %d:\n%s%s", code, pattern, o.code, o.stdout, o.stderr)
		}
	}
}

// The rehearsal's member has the longest log, and the same backup and names as the others.
func TestRestore_RehearsalMemberIsRefused(t *testing.T) {
	scenario(t, func(s *site) {
		backup := s.backup()
		s.restore(backup, "n1", "n2", "n3")
		s.mustWrite(10)
		clear(s.issued) // only the writes are in question
		s.restore(backup, "n1", "n2")
		s.stop("n1", "n2")
		s.start("n3", "n1", "n2")
		s.mustWrite(1)
		s.expect(s.ask("status"), cli.ExitUndecided, "NOT OF ONE CLUSTER", "Replace n3")
		s.heal()
	})
}

// heldMachine applies no round before release is closed.
type heldMachine struct {
	node.Machine
	release chan struct{}
}

func (m heldMachine) Apply(entry *raft.Log) any {
	<-m.release
	return m.Machine.Apply(entry)
}

// The rehearsal ended before its identity was known to be committed. Its bootstrap entry has the index and usually the
// term of the real one, so Raft would keep it.
func TestRestore_InterruptedRehearsalMemberJoins(t *testing.T) {
	scenario(t, func(s *site) {
		backup, release := s.backup(), make(chan struct{})
		s.restore(backup, s.members...)
		for _, id := range s.members {
			s.stop(s.members...)
			s.restoreMember(id)
		}
		s.config.Wrap.Machine = func(m node.Machine) node.Machine { return heldMachine{m, release} }
		s.start(s.members...)
		time.Sleep(5 * time.Second)
		interrupted := s.copyOf(s.hosts["n3"].folder)
		close(release)
		s.restore(backup, "n1", "n2")
		interrupted.cluster = s.cluster
		s.replaceFolder("n3", interrupted)
		s.start("n3")
		s.succeeds(s.ask("status --wait=1m"))
		if status := s.hosts["n3"].node.Status(); status.Restarts != 1 {
			s.t.Errorf("n3 has truncated its log %d times", status.Restarts)
		}
	})
}

func TestRestore_LateMemberJoins(t *testing.T) {
	scenario(t, func(s *site) {
		s.restore(s.backup(), "n1", "n2")
		s.mustWrite(3)
		s.restoreMember("n3")
		s.start("n3")
		s.succeeds(s.ask("status --wait=1m"))
	})
}

func TestRestore_MinorityWaits(t *testing.T) {
	scenario(t, func(s *site) {
		s.restore(s.backup(), "n1", "n2")
		s.stop(s.members...)
		s.restoreMember("n1")
		s.start("n1")
		s.expect(s.ask("status"), cli.ExitUndecided, "The cluster was restored. It elects its first leader when")
	})
}

// asReleased turns a restored folder into the one that release 0.2.0 makes.
func (s *site) asReleased(id string) {
	dir := s.hosts[id].dir
	paths, _ := filepath.Glob(filepath.Join(dir, "checkpoints", "checkpoint-*"))
	c, err := snapshot.OpenDir(paths[0])
	s.must(err)
	sum := sha256.Sum256(fmt.Appendf(nil, "lockstep/imported/1 %q %q %d %d %x",
		"demo", s.members, c.Index, c.Round, c.Root))
	s.must(c.Close())
	text, err := json.Marshal(map[string]any{"format": 5, "cluster": "demo", "node": id, "members": s.members,
		"identity": link.Identity(sum[:16]).Of(false)})
	s.must(err)
	s.must(os.WriteFile(filepath.Join(dir, "node.json"), text, 0o644))
}

// restoreAsReleased is restore with the folders of release 0.2.0.
func (s *site) restoreAsReleased(from source, on ...string) {
	s.stop(s.members...)
	s.cluster++
	s.origin, s.founders, s.want = from, s.members, maps.Clone(from.want)
	for _, id := range on {
		s.restoreMember(id)
		s.asReleased(id)
	}
	s.start(on...)
	s.mustWrite(1)
}

func TestRestore_LateMemberJoinsReleasedCluster(t *testing.T) {
	scenario(t, func(s *site) {
		s.restoreAsReleased(s.backup(), "n1", "n2")
		s.restoreMember("n3")
		s.start("n3")
		s.succeeds(s.ask("status --wait=1m"))
	})
}

// A member without its log looks as if it had just been restored. It must not elect the one that missed the writes.
func TestRestore_MemberLosesItsLog(t *testing.T) {
	for name, restore := range map[string]func(*site, source, ...string){
		"new folders": (*site).restore, "folders of 0.2.0": (*site).restoreAsReleased,
	} {
		for loss, lose := range map[string]func(*site, string){
			"deleted": (*site).deleteLog, "restored again": (*site).restoreMember,
		} {
			t.Run(name+", "+loss, func(t *testing.T) {
				scenario(t, func(s *site) {
					restore(s, s.backup(), "n1", "n2", "n3")
					s.stop("n3")
					s.mustWrite(10)
					s.stop("n1")
					lose(s, "n2")
					s.start("n2", "n3")
					if s.write(1) {
						s.t.Fatal("n2 and n3 have elected a leader")
					}
					s.start("n1")
					s.succeeds(s.ask("status --wait=1m"))
					s.heal()
				})
			})
		}
	}
}

func TestRestore_SessionFromAfterTheBackupIsRefused(t *testing.T) {
	scenario(t, func(s *site) {
		ctx := s.t.Context()
		before, backup := s.sessions[0], s.backup()
		after, err := s.client.OpenSession(ctx)
		s.must(err)
		s.restore(backup, s.members...)
		s.sessions = nil
		s.mustWrite(1)
		if r, err := after.Update(ctx, "ledger", "put", []byte{0, 1}); r.Status != fsm.StatusSessionExpired {
			s.t.Errorf("a session from after the backup: %s, %v", r.Status, err)
		}
		if r, err := before.Update(ctx, "ledger", "put", []byte{1, 1}); r.Status != fsm.StatusReplied {
			s.t.Errorf("a session from before the backup: %s, %v", r.Status, err)
		}
	})
}

func TestRestore_StandardInput(t *testing.T) {
	scenario(t, func(s *site) {
		plain := s.succeeds(s.ask("backup -")).stdout
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write([]byte(plain))
		s.must(w.Close())
		restore := func(stdin string) output {
			return s.runWith(stdin, "restore - --cluster-id demo --id n1 --data "+s.newPath("data"))
		}
		s.succeeds(restore(plain))
		s.succeeds(restore(packed.String()))
		s.expect(restore(plain[:len(plain)/2]), cli.ExitBad, "standard input is corrupt or truncated")
		s.expect(restore(packed.String()[:packed.Len()/2]), cli.ExitBad, "standard input is corrupt or truncated")
		s.expect(restore(""), cli.ExitBad, "standard input is no")
		s.expect(restore("\x28\xb5\x2f\xfd..."), cli.ExitBad, "zstd -dc")
	})
}

func TestImport_ToRound(t *testing.T) {
	atSite(t, 1, func(s *site) {
		s.stop(s.members...)
		s.config.CheckpointEvery = 10
		s.heal()
		s.mustWrite(45)
		// The last rounds must stay reachable. A periodic checkpoint among them, with the backup's, would evict all
		// older ones.
		s.stop(s.members...)
		s.config.CheckpointEvery, s.config.TrailingLogs = 1000, 1000
		s.heal()
		s.mustWrite(3)
		last := s.want[s.next]
		from := "import " + s.hosts["n1"].dir
		try := func(from string, to uint64) output {
			return s.run(fmt.Sprint(from, " --to ", to, " --data ", s.newPath("trial")))
		}

		// This precedes the backup, whose checkpoint would make the log unnecessary if n1 leads.
		s.expect(try(from, last), cli.ExitFault, "is in use")
		backup := s.backup()
		s.stop(s.members...)
		s.expect(try(from, 0), cli.ExitFault, "rounds are numbered from 1")
		s.expect(try(from, 3), cli.ExitFault, `round 3 is no longer kept: the log continues from round \d+`)
		s.expect(try(from, last+1), cli.ExitFault, fmt.Sprint("the log ends with round ", last))
		s.expect(try(strings.Replace(backup.command, "restore", "import", 1), last-1), cli.ExitFault, "holds only round")
		for to := last; to > last-3; to-- {
			s.restore(source{fmt.Sprint(from, " --to ", to), backup.want.upTo(to)}, s.members...)
		}
	})
}

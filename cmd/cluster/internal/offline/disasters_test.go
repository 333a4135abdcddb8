package offline

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

var update = flag.Bool("update", false, "write the files in testdata/disasters again")

// writeStoppedReplica makes dir a replica with the rounds 1 to 12 in its log, and checkpoints of the rounds 4 and 8.
// Round n is log entry 2n.
func (s *site) writeStoppedReplica(dir string) {
	c := archivetest.New(s.t, 1)
	for _, round := range []int{4, 8} {
		c.RunTo(round)
		backup := c.Backup()
		s.must(os.WriteFile(fmt.Sprint("backup-", round), backup, 0o600))
		_, err := snapshot.Unpack(bytes.NewReader(backup), filepath.Join(dir, "checkpoints"), fsm.Hashing())
		s.must(err)
	}
	c.RunTo(12)
	archivetest.WriteLog(s.t, dir, c.Log)

	s.must(os.WriteFile(filepath.Join(dir, "node.json"), []byte(`{"format":7,"cluster":"demo","node":"n1"}`), 0o600))
	s.must(os.WriteFile(filepath.Join(dir, "lock"), nil, 0o600))
}

// disasterEdits are the edits beyond folderEdits, for the folder of writeStoppedReplica.
var disasterEdits = map[string]func(s *site, dir string){
	"compacted": func(s *site, dir string) {
		s.editLog(dir, func(log raft.LogStore, _ raft.Log) error { return log.DeleteRange(1, 7) })
	},
	"short-log": func(s *site, dir string) {
		s.editLog(dir, func(log raft.LogStore, _ raft.Log) error { return log.DeleteRange(1, 15) })
	},
	"gap": func(s *site, dir string) {
		s.editLog(dir, func(log raft.LogStore, _ raft.Log) error { return log.DeleteRange(1, 19) })
	},
	"corrupt-old-entry": func(s *site, dir string) { s.corruptEntry(dir, 14) },
	"corrupt-new-entry": func(s *site, dir string) { s.corruptEntry(dir, 22) },
	"foreign-entry": func(s *site, dir string) { // the newest checkpoint is not of this log, which ends with it
		s.editLog(dir, func(log raft.LogStore, _ raft.Log) error {
			return errors.Join(log.DeleteRange(17, 24), log.StoreLog(&raft.Log{Index: 16, Term: 1, Type: raft.LogNoop}))
		})
	},
	"other-root": func(s *site, dir string) { // round 11 attests it for round 10
		file, err := logstore.Open(filepath.Join(dir, "raft.db"), logstore.Bolt)
		s.must(err)
		log := raftguard.CheckedLog(file)
		var entry raft.Log
		s.must(log.GetLog(22, &entry))
		round, err := fsm.DecodeRound(entry.Data)
		s.must(err)

		round.Attested.Root[0] ^= 1
		entry.Data, err = round.Encode()
		s.must(errors.Join(err, log.StoreLog(&entry), file.Close()))
	},
}

// volatile matches the parts of an output that depend on the run, or on the bytes of the module.
var volatile = regexp.MustCompile(`\b[0-9a-f]{16,}\b|\b[0-9.]+[mµ]?s\b|\d+ (files|pages)|[0-9.]+ [KM]iB|offset \d+|` +
	`[^ ]*lockstep-[a-z]+-\d+[^ :]*|[^ /]+\.pages`)

// Scripts act on these outputs and exit codes during a recovery. Each file has those of one condition of a replica.
func TestOutputsAfterADisaster(t *testing.T) {
	records, err := filepath.Abs("testdata/disasters")
	archivetest.Must(t, err)
	s := &site{t: t, root: t.TempDir()}
	t.Chdir(s.root)
	s.writeStoppedReplica("intact")

	for _, condition := range []string{"compacted", "corrupt-manifest", "corrupt-pages", "corrupt-pages+short-log",
		"corrupt-log", "corrupt-new-entry", "corrupt-old-entry", "gap", "gap+no-checkpoints", "other-root", "lost-log",
		"corrupt-pages+corrupt-old-entry", "foreign-entry"} {
		s.must(errors.Join(os.RemoveAll("n1"), os.CopyFS("n1", os.DirFS("intact"))))
		for name := range strings.SplitSeq(condition, "+") {
			edit := disasterEdits[name]
			if edit == nil {
				edit = folderEdits[name]
			}
			edit(s, "n1")
		}

		var got string
		for _, command := range []string{"import n1", "import n1 --accept lost-writes", "import n1 --to 3",
			"import n1 --to 6", "import n1 --to 10", "import n1 --to 13",
			"import n1 --to 2026-01-02T14:11:30Z", "import n1 --from backup-4",
			"verify n1", "replay n1", "replay n1 --calls --since 10"} {
			got += s.transcript(command)
		}
		s.expectRecord(filepath.Join(records, condition+".txt"), got)
	}
}

var printedTime = regexp.MustCompile(`\d{4}-\d\d-\d\dT[0-9:.]+(Z|[+-]\d\d:\d\d)( \([^)]* UTC\))?`)

// transcript runs a command, and returns its output in a form that is the same on every machine.
func (s *site) transcript(command string) string {
	line := command
	if strings.HasPrefix(command, "import") {
		s.must(os.RemoveAll("new"))
		line += " --data new --nodes 1"
	}
	o := s.run(line)

	text := printedTime.ReplaceAllStringFunc(o.stderr+o.stdout, func(printed string) string {
		at, err := time.Parse(time.RFC3339, strings.Fields(printed)[0])
		s.must(err)
		return at.UTC().Format(time.TimeOnly)
	})
	text = strings.ReplaceAll(text, s.root+"/", "")
	return fmt.Sprintf("$ cluster %s\n%sexit %d\n\n", command, volatile.ReplaceAllString(text, "*"), o.code)
}

func (s *site) expectRecord(path, got string) {
	if *update {
		s.must(os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	s.must(err)
	if got != string(want) {
		s.t.Errorf("the output differs from %s; compare them with -update and git diff:\n%s", path, got)
	}
}

func TestVerifyPassesOverAClosedSubfolder(t *testing.T) {
	s := &site{t: t, root: t.TempDir()}
	t.Chdir(s.root)
	s.writeStoppedReplica("n1")
	s.must(os.Mkdir("n1/private", 0))
	s.expect(s.run("verify n1"), cli.ExitOK, "24 entries")
}

func TestAllCommandsListTheSameReplicas(t *testing.T) {
	s := &site{t: t, root: t.TempDir()}
	t.Chdir(s.root)
	s.writeStoppedReplica("copies/n1")
	s.must(os.CopyFS("copies/n2", os.DirFS("copies/n1")))
	folderEdits["lost-log"](s, "copies/n2")

	s.expect(s.intoNew("import copies"), cli.ExitOK, "round 12", "n2 has lost its raft.db")
	s.expect(s.run("replay copies"), cli.ExitUndecided, "12 rounds", "n2 is not replayed: it has lost its raft.db")
	s.expect(s.run("verify copies"), cli.ExitBad, "n1/raft.db", "DAMAGED +copies/n2/raft.db")

	s.must(errors.Join(os.RemoveAll("copies/n2"), os.WriteFile("copies/cluster.json", []byte(threeMembers), 0o600)))
	s.expect(s.run("verify copies"), cli.ExitOK, "n2 is left out", "n3 is left out")
	s.expect(s.run("replay copies"), cli.ExitUndecided, "n2 is left out", "n3 is left out")

	// Members that were restored have no log before their first start.
	for _, id := range []string{"n2", "n3"} {
		s.succeeds(s.run("restore backup-4 --cluster-id demo --data copies/" + id + " --id " + id))
	}
	s.expect(s.run("replay copies"), cli.ExitOK, "n2 is not replayed")
	s.expect(s.run("replay copies --to 0"), cli.ExitFault, "rounds are numbered from 1")
}

// A replica's file "commit" names entries that an older copy of its log lacks.
func TestImportOfAnOlderLogNeedsAcceptance(t *testing.T) {
	scenario(t, func(s *site) {
		s.stop(s.members...)
		older := s.copyOf(s.hosts["n1"].folder).dir
		s.heal()
		s.mustWrite(3)
		time.Sleep(time.Second) // virtual: followers apply the last round
		s.stop(s.members...)

		dir := s.hosts["n1"].dir
		s.succeeds(s.intoNew("import " + dir))
		s.must(os.Rename(filepath.Join(older, "raft.db"), filepath.Join(dir, "raft.db")))
		s.expect(s.intoNew("import "+dir), cli.ExitFault, "knows as committed", "--accept lost-writes")
		s.expect(s.intoNew("import "+dir+" --accept lost-writes"), cli.ExitOK, "knows as committed",
			"begins with "+dir+" ")
	})
}

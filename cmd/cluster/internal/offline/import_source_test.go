package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/cmd/cluster/internal/cli"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// storedReplica is a stopped replica's folder, with the rounds of its two checkpoints and of the end of its log.
type storedReplica struct {
	dir                     string
	older, checkpoint, last uint64
}

// storeReplica lets the cluster take checkpoints, writes a few rounds more, and returns a copy of n2's folder.
func (s *site) storeReplica() (r storedReplica) {
	for _, phase := range []struct{ every, writes int }{{every: 10, writes: 25}, {every: 1000, writes: 4}} {
		s.stop(s.members...)
		s.config.CheckpointEvery = uint64(phase.every)
		s.heal()
		for range phase.writes {
			// mustWrite waits in virtual time, and so for followers and checkpoints. After a burst of writes, the log
			// need not reach back to the older checkpoint.
			s.mustWrite(1)
		}
		time.Sleep(time.Second) // virtual: followers apply the last round
	}
	r.last = uint64(s.hosts["n2"].node.Status().Round)
	s.stop(s.members...)
	r.dir = s.copyOf(s.hosts["n2"].folder).dir
	paths, err := replay.ListCheckpoints(filepath.Join(r.dir, "checkpoints"))
	s.must(err)
	for _, path := range paths {
		c, err := snapshot.OpenDir(path)
		s.must(err)
		r.older, r.checkpoint = r.checkpoint, c.Round
		s.must(c.Close())
	}
	return r
}

func (s *site) newestIn(replica string) string {
	paths, err := replay.ListCheckpoints(filepath.Join(replica, "checkpoints"))
	s.must(err)
	return paths[len(paths)-1]
}

// editLog calls edit with a replica's log and its last entry.
func (s *site) editLog(replica string, edit func(log raft.LogStore, last raft.Log) error) {
	file, err := logstore.Open(filepath.Join(replica, "raft.db"), logstore.Bolt)
	s.must(err)
	log, last := raftguard.CheckedLog(file), raft.Log{}
	index, err := log.LastIndex()
	s.must(errors.Join(err, log.GetLog(index, &last)))
	s.must(errors.Join(edit(log, last), file.Close()))
}

func (s *site) corruptEntry(replica string, index uint64) {
	file, err := logstore.Open(filepath.Join(replica, "raft.db"), logstore.Bolt)
	s.must(err)
	var entry raft.Log
	s.must(file.GetLog(index, &entry))
	entry.Data[0] ^= 1
	s.must(errors.Join(file.StoreLog(&entry), file.Close()))
}

func (s *site) editFile(path, pattern, replacement string) {
	text, err := os.ReadFile(path)
	s.must(errors.Join(err, os.Remove(path)))
	s.must(os.WriteFile(path, regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement)), 0o600))
}

// folderEdits put a replica's folder into the conditions that a disaster leaves.
var folderEdits = map[string]func(s *site, dir string){
	"running": func(s *site, dir string) {
		lock, err := os.Open(filepath.Join(dir, "lock"))
		s.must(err)
		s.t.Cleanup(func() { lock.Close() })
		s.must(syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	},
	"lost-log":       func(s *site, dir string) { s.must(os.Remove(filepath.Join(dir, "raft.db"))) },
	"corrupt-log":    func(s *site, dir string) { s.must(os.Truncate(filepath.Join(dir, "raft.db"), 100)) },
	"no-checkpoints": func(s *site, dir string) { s.must(os.RemoveAll(filepath.Join(dir, "checkpoints"))) },
	"corrupt-entry": func(s *site, dir string) { // the last but one
		var index uint64
		s.editLog(dir, func(_ raft.LogStore, last raft.Log) error {
			index = last.Index - 1
			return nil
		})
		s.corruptEntry(dir, index)
	},
	"uncommitted-tail": func(s *site, dir string) {
		s.editLog(dir, func(log raft.LogStore, last raft.Log) error {
			var tail []*raft.Log
			for i := range uint64(200) {
				tail = append(tail, &raft.Log{Index: last.Index + 1 + i, Term: last.Term, Type: raft.LogNoop})
			}
			return log.StoreLogs(tail)
		})
	},
	"high-term": func(s *site, dir string) {
		s.editLog(dir, func(log raft.LogStore, last raft.Log) error {
			return log.StoreLog(&raft.Log{Index: last.Index + 1, Term: 99, Type: raft.LogNoop})
		})
	},
	"other-identity": func(s *site, dir string) {
		s.editFile(filepath.Join(dir, "node.json"), `"identity":"\w+"`, `"identity":"`+strings.Repeat("11", 16)+`"`)
	},
	"other-name": func(s *site, dir string) { s.editFile(filepath.Join(dir, "node.json"), `"demo"`, `"other"`) },
	"newer-format": func(s *site, dir string) {
		s.editFile(filepath.Join(dir, "node.json"), `"format":\d+`, `"format":99`)
	},
	"corrupt-manifest": func(s *site, dir string) { s.editFile(filepath.Join(s.newestIn(dir), "manifest"), "demo", "dem0") },
	"corrupt-pages": func(s *site, dir string) {
		paths, _ := filepath.Glob(filepath.Join(s.newestIn(dir), "*.pages"))
		for _, path := range paths {
			content, err := os.ReadFile(path)
			s.must(err)
			content[0] ^= 1
			s.must(errors.Join(os.Remove(path), os.WriteFile(path, content, 0o600)))
		}
	},
	"quarantined": func(s *site, dir string) {
		s.must(os.MkdirAll(filepath.Join(dir, "set-aside", "1"), 0o755))
		for _, name := range []string{"raft.db", "checkpoints"} {
			s.must(os.Rename(filepath.Join(dir, name), filepath.Join(dir, "set-aside", "1", name)))
		}
		s.must(os.WriteFile(filepath.Join(dir, "joining"), nil, 0o644))
	},
	"quarantined-checkpoint": func(s *site, dir string) {
		parent, name := filepath.Split(s.newestIn(dir))
		s.must(os.Rename(parent+name, parent+"damaged-"+name))
	},
	"renamed-checkpoint": func(s *site, dir string) {
		s.must(os.Rename(s.newestIn(dir), filepath.Join(dir, "checkpoint-monday")))
	},
	"symlink": func(s *site, dir string) {
		target := s.newPath("disk")
		s.must(errors.Join(os.Rename(dir, target), os.Symlink(target, dir)))
	},
}

const threeMembers = `{"format":1,"cluster_id":"demo","nodes":[{"id":"n1","raft":"1","http":"2"},
{"id":"n2","raft":"3","http":"4"},{"id":"n3","raft":"5","http":"6"}]}`

var advisedFlag = regexp.MustCompile(`--to \d+|--accept \S+`)

// A drill rehearses a recovery only if --data and import take the same state from a directory, and warn alike.
func TestImport_TakesTheSameStateAsData(t *testing.T) {
	longtest.Require(t, "imports many directories")
	atSite(t, 1, func(s *site) {
		old, recent := s.storeReplica(), s.storeReplica()
		for _, c := range []struct {
			name string
			// replicas describes n1, n2 and n3: "old" or "recent", and then keys of folderEdits.
			replicas   []string
			noManifest bool
			source     string // below the cluster's directory
			round      uint64
			note       string // a pattern; "" demands silence
			corrupt    bool
			// needs is the flag that import asks for, or "".
			needs string
		}{
			{name: "stale replica", replicas: []string{"old", "recent", "recent"}, round: recent.last},
			{name: "stale replica, the others run", replicas: []string{"old", "recent running", "recent running"},
				round: recent.checkpoint, note: `(?s)n2 is in use.*n3 is in use`, needs: "--to"},
			{name: "stale replica, the others run without checkpoints",
				replicas: []string{"old", "recent no-checkpoints running", "recent no-checkpoints running"},
				round:    old.last, note: `n2 is in use`, needs: "--to"},
			{name: "one is stopped", replicas: []string{"recent running", "recent", "recent running"},
				round: recent.last, note: `n1 is in use`, needs: "--to"},
			{name: "running replica", replicas: []string{"recent running"}, source: "n1",
				round: recent.checkpoint, note: `n1 is in use`, needs: "--to"},
			{name: "lost logs", replicas: []string{"old", "recent lost-log", "recent lost-log"},
				round: recent.checkpoint, note: `n2 has lost its raft.db`, corrupt: true, needs: "--accept"},
			{name: "corrupt logs", replicas: []string{"old", "recent corrupt-log", "recent corrupt-log"},
				round: recent.checkpoint, note: `(?s)n2/raft.db.*n3/raft.db|n3/raft.db.*n2/raft.db`, corrupt: true,
				needs: "--accept"},
			{name: "corrupt entry in one log", replicas: []string{"recent corrupt-entry", "recent", "old"},
				round: recent.last, note: `not included: .*n1`, corrupt: true},
			{name: "corrupt entry in the only log", replicas: []string{"recent corrupt-entry"}, source: "n1",
				round: recent.last - 2, note: `not included: log entries`, corrupt: true, needs: "--accept"},
			{name: "longest log without its checkpoints", replicas: []string{"recent no-checkpoints", "recent", "old"},
				round: recent.last, note: `not included: .*n1`, corrupt: true},
			{name: "corrupt manifest", replicas: []string{"recent corrupt-manifest"}, source: "n1",
				round: recent.last, note: `skipped.*manifest`, corrupt: true},
			{name: "corrupt pages in one replica",
				replicas: []string{"recent corrupt-pages running", "recent running", "recent corrupt-pages running"},
				round:    recent.checkpoint, note: `skipped.*\.pages`, corrupt: true, needs: "--to"},
			{name: "longer log of an older term", replicas: []string{"old uncommitted-tail", "recent", "recent"},
				round: recent.last, note: `n1 .*older term`},
			{name: "longer log of an older term, the others run",
				replicas: []string{"old uncommitted-tail", "recent running", "recent running"},
				round:    recent.checkpoint, note: `n1 .*older term`, needs: "--to"},
			{name: "replica of another restore", replicas: []string{"old other-identity high-term", "recent", "recent"},
				round: recent.last, note: `n1 belongs to another cluster`, needs: "--to"},
			{name: "replicas of another cluster",
				replicas: []string{"old other-name high-term", "old other-name high-term", "recent"},
				round:    recent.last, note: `n2 belongs to another cluster`, needs: "--to"},
			{name: "newer format", replicas: []string{"old", "recent newer-format", "recent newer-format"},
				round: recent.checkpoint, note: `n2.* has format 99`, corrupt: true, needs: "--accept"},
			{name: "quarantined logs", replicas: []string{"old", "recent quarantined", "recent quarantined"},
				round: old.last, note: `n2/set-aside/1`, corrupt: true, needs: "--to"},
			{name: "quarantine folder", replicas: []string{"recent quarantined"}, source: "n1/set-aside/1",
				round: recent.last},
			{name: "quarantined checkpoint", replicas: []string{"recent quarantined-checkpoint running"}, source: "n1",
				round: recent.older, note: `damaged-checkpoint-`, corrupt: true, needs: "--to"},
			{name: "majority is missing", replicas: []string{"old"}, round: old.last, note: `n2, n3`,
				needs: "--accept"},
			{name: "minority is missing", replicas: []string{"old", "recent"}, round: recent.last},
			{name: "no manifest", replicas: []string{"old", "recent symlink"}, noManifest: true, round: recent.last},
			{name: "folder of checkpoints", replicas: []string{"recent"}, source: "n1/checkpoints",
				round: recent.checkpoint, note: `the log of .*n1`, needs: "--to"},
			{name: "renamed checkpoint", replicas: []string{"recent renamed-checkpoint running"}, source: "n1",
				round: recent.checkpoint, note: `in use`, needs: "--to"},
		} {
			dir := s.newPath("cluster")
			for i, words := range c.replicas {
				edits, replica := strings.Fields(words), filepath.Join(dir, s.members[i])
				s.must(os.CopyFS(replica, os.DirFS(map[string]string{"old": old.dir, "recent": recent.dir}[edits[0]])))
				for _, edit := range edits[1:] {
					folderEdits[edit](s, replica)
				}
			}
			if !c.noManifest {
				s.must(os.WriteFile(filepath.Join(dir, "cluster.json"), []byte(threeMembers), 0o644))
			}
			source := filepath.Join(dir, c.source)
			check := func(reader string, round uint64, notes string) {
				if round != c.round || !regexp.MustCompile(c.note).MatchString(notes) || c.note == "" && notes != "" {
					s.t.Errorf("%s: %s takes round %d with notes %q; want round %d and %q",
						c.name, reader, round, notes, c.round, c.note)
				}
			}

			var done imported
			command := "import --json --cluster-id demo --id n1 " + source + " --data " + s.newPath("data")
			o := s.run(command)
			advised := strings.Join(advisedFlag.FindAllString(o.stderr, -1), " ")
			if flag, _, _ := strings.Cut(advised, " "); flag != c.needs || (o.code == cli.ExitOK) != (c.needs == "") {
				s.t.Errorf("%s: want a refusal that names %q, got %d:\n%s", c.name, c.needs, o.code, o.stderr)
			}
			if c.needs == "--to" && s.run(command+" --accept lost-writes").code == cli.ExitOK {
				s.t.Errorf("%s: accepting a loss leaves out readable writes", c.name)
			}
			if notes := o.stderr; advised != "" {
				o = s.run(command + " " + advised)
				o.stderr += notes
			}
			if o.code == cli.ExitOK {
				s.must(json.Unmarshal([]byte(o.stdout), &done))
			}
			check("import", done.Round, o.stderr)

			state, err := storedstate.Open(s.t.Context(), source, storedstate.Options{Scratch: s.root})
			if err != nil {
				s.t.Errorf("%s: --data: %v", c.name, err)
				continue
			}
			check("--data", state.Round, strings.Join(state.Notes, "\n"))
			if state.Corrupt != c.corrupt {
				s.t.Errorf("%s: --data reports corruption: %v, want %v", c.name, state.Corrupt, c.corrupt)
			}
			s.must(os.RemoveAll(dir))
		}
	})
}

// --to needs a log. Replicas whose logs end in the same term have the same rounds, so any of them may supply it.
func TestImport_ToRoundFromAClustersDirectory(t *testing.T) {
	atSite(t, 1, func(s *site) {
		recent, dir := s.storeReplica(), s.newPath("cluster")
		for _, id := range s.members {
			s.must(os.CopyFS(filepath.Join(dir, id), os.DirFS(recent.dir)))
		}
		folderEdits["running"](s, filepath.Join(dir, "n1"))
		paths, err := replay.ListCheckpoints(filepath.Join(dir, "n2", "checkpoints"))
		s.must(err)
		s.must(os.RemoveAll(paths[0]))
		to := fmt.Sprint(recent.checkpoint - 1)
		s.expect(s.run("import --cluster-id demo --id n1 "+dir+" --to "+to+" --data "+s.newPath("data")), cli.ExitOK,
			"n3/checkpoints.*: round "+to+",", "n1 is in use")
	})
}

package real

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/plan"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
)

// folder is a replica's folder that a test changes by hand.
type folder struct {
	*member
	t *testing.T
}

// newFolder returns the folder of a replica that has stored and reported entries 1 to 6 of term 2, and its vote in that
// term.
func newFolder(t *testing.T) folder {
	f := folder{&member{number: 1, dir: t.TempDir(), run: &run{tracker: newTracker(1, nil)}}, t}
	f.power.acks.dir = f.dir
	f.write("node.json", "{}")
	f.report(history.Event{Kind: history.Started})
	f.fillLog()
	return f
}

func (f folder) fillLog() {
	f.store(2, 1, 2, 3, 4, 5, 6)
	f.set("CurrentTerm", "\x00\x00\x00\x00\x00\x00\x00\x02")
	f.set("LastVoteTerm", "\x00\x00\x00\x00\x00\x00\x00\x02")
	f.set("LastVoteCand", "n2")
	f.report(history.Event{Kind: history.Voted, Term: 2}, history.Event{Kind: history.Appended, Index: 6, Term: 2})
}

func (f folder) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f folder) path(name string) string { return filepath.Join(f.dir, name) }

func (f folder) report(events ...history.Event) {
	for _, e := range events {
		e.Node = 1
		f.power.acks.observe(&e)
		f.run.tracker.observe(&e)
	}
}

func (f folder) write(name, text string) {
	f.must(os.MkdirAll(filepath.Dir(f.path(name)), 0o755))
	f.must(os.WriteFile(f.path(name), []byte(text), 0o644))
}

func (f folder) edit(change func(logstore.Store) error) {
	log, err := logstore.Open(f.path(replay.LogFile), logstore.Bolt)
	f.must(err)
	f.must(errors.Join(change(log), log.Close()))
}

func (f folder) store(term uint64, indexes ...uint64) {
	var entries []*raft.Log
	for _, index := range indexes {
		entries = append(entries, &raft.Log{Index: index, Term: term})
	}
	f.edit(func(s logstore.Store) error { return raftguard.CheckedLog(s).StoreLogs(entries) })
}

func (f folder) set(key, value string) {
	f.edit(func(s logstore.Store) error { return raftguard.StrictStable(s).Set([]byte(key), []byte(value)) })
}

func (f folder) remove(from, to uint64) {
	f.edit(func(s logstore.Store) error { return s.DeleteRange(from, to) })
}

// corruptEntry stores an entry without its checksum.
func (f folder) corruptEntry(index uint64) {
	f.edit(func(s logstore.Store) error { return s.StoreLog(&raft.Log{Index: index, Term: 2}) })
}

func (f folder) logFault() {
	f.corruptEntry(2)
	f.must(f.recordCorruption(plan.CorruptLog, f.path(replay.LogFile)))
}

// checkpointFault leaves a checkpoint of entry 3, one of whose files a fault has corrupted.
func (f folder) checkpointFault() {
	f.write("checkpoints/checkpoint-3-2-1/pages", "corrupt")
	f.write("checkpoints/checkpoint-3-2-1/table", "table")
	f.must(f.recordCorruption(plan.CorruptCkpt, f.path("checkpoints/checkpoint-3-2-1/pages")))
}

// replaceCorruptLog quarantines a log that a fault has corrupted, and fills a new one.
func (f folder) replaceCorruptLog() {
	f.logFault()
	f.must(os.MkdirAll(f.path("set-aside/1"), 0o755))
	f.must(os.Rename(f.path(replay.LogFile), f.path("set-aside/1/"+replay.LogFile)))
	f.report(history.Event{Kind: history.Started})
	f.fillLog()
}

func (f folder) hideCheckpoints() { f.write("checkpoints", "a file") }

func (f folder) deleteLog() { f.must(os.Remove(f.path(replay.LogFile))) }

// wantError requires an error that contains want, or none if want is "".
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

// A fault exempts only what it has corrupted from the comparison, and only acknowledged data must survive.
func TestComparisonAcrossPowerLoss(t *testing.T) {
	nothing, loseTail := func(folder) {}, func(f folder) { f.remove(5, 6) }
	for _, c := range []struct {
		name         string
		before, loss func(folder)
		want         string
	}{
		{"an unreported entry", func(f folder) { f.store(2, 7) }, func(f folder) { f.remove(7, 7) }, ""},
		{"another entry of a corrupt log", folder.logFault, func(f folder) { f.corruptEntry(3) }, "entry 3 of its log"},
		{"an entry that replaced another", nothing, func(f folder) { f.store(1, 6, 7) },
			"entry 6 of its log has term 1"},
		{"a vote", nothing, func(f folder) { f.set("LastVoteCand", "n3") }, "forgotten its vote"},
		{"entries of an earlier process", func(f folder) { f.power.acks.clampTo(f.readLog()) }, loseTail,
			"ends at entry 4"},
		{"entries of a wiped log", func(f folder) {
			f.deleteLog()
			f.power.acks.clampTo(f.readLog())
			f.store(2, 1, 2)
		}, folder.deleteLog, ""},
		{"nothing of a corrupt log", folder.logFault, nothing, ""},
		{"entries of a corrupt log", folder.logFault, loseTail, "ends at entry 4"},
		{"entries after a quarantine", folder.replaceCorruptLog, loseTail, "ends at entry 4"},
		{"a quarantine", folder.replaceCorruptLog, func(f folder) {
			f.must(os.Rename(f.path("set-aside/1/"+replay.LogFile), f.path(replay.LogFile)))
		}, ""},
		{"node.json without a log", folder.deleteLog, func(f folder) { f.write("node.json", "") }, "metadata"},
		{"nothing of a corrupt checkpoint", folder.checkpointFault, nothing, ""},
		{"another file of a corrupt checkpoint", folder.checkpointFault,
			func(f folder) { f.write("checkpoints/checkpoint-3-2-1/table", "") }, "have changed"},
		{"the removal of a corrupt checkpoint", func(f folder) {
			f.checkpointFault()
			f.must(os.Rename(f.path("checkpoints/checkpoint-3-2-1"), f.path("removed")))
		}, func(f folder) { f.must(os.Rename(f.path("removed"), f.path("checkpoints/checkpoint-3-2-1"))) }, ""},
		{"part of another checkpoint", folder.checkpointFault,
			func(f folder) { f.write("checkpoints/checkpoint-5-2-2/table", "") }, "checkpoint-5-2-2"},
		{"the list of checkpoints", nothing, folder.hideCheckpoints, "list checkpoints"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newFolder(t)
			c.before(f)
			before := f.readStored()
			f.must(before.checkValid())
			c.loss(f)
			wantError(t, before.checkPreserved(f.readStored(), f.power.acks), c.want)
		})
	}
}

// A file that cannot be read must not pass as checked, before a power loss or at the end of a run.
func TestUnreadableFilesAreReported(t *testing.T) {
	for _, c := range []struct {
		name                    string
		change                  func(folder)
		beforePowerLoss, atLast string
	}{
		{"valid", func(folder) {}, "", ""},
		{"corrupted by a fault", folder.logFault, "", ""},
		{"unreadable log", func(f folder) { f.deleteLog(); f.write(replay.LogFile+"/file", "") }, "raft.db", "raft.db"},
		{"no log", folder.deleteLog, "", "ran without a log"},
		{"no log and not started", func(f folder) { f.deleteLog(); f.report(history.Event{Kind: history.Crashed}) },
			"", ""},
		{"corrupt vote", func(f folder) {
			f.edit(func(s logstore.Store) error { return s.Set([]byte("LastVoteCand"), []byte("n3")) })
		}, "LastVoteCand", "LastVoteCand"},
		{"corrupt after a quarantine", func(f folder) { f.replaceCorruptLog(); f.corruptEntry(3) },
			"entry 3", "entry 3"},
		{"unlisted checkpoints", folder.hideCheckpoints, "list checkpoints", "list checkpoints"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			f := newFolder(t)
			c.change(f)
			s := f.readStored()
			wantError(t, s.checkValid(), c.beforePowerLoss)
			wantError(t, f.verifyLog(), c.atLast)
		})
	}
}

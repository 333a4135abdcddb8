package fsmcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/logfile"
)

func TestCorpusKeepsEachLogOnce(t *testing.T) {
	dir := t.TempDir()
	for i, tc := range []struct {
		data  string
		isNew bool
	}{{"a", true}, {"a", false}, {"b", true}} {
		now := time.Unix(int64(i), 0)
		log := fsmlog.Log{Clock: now, Entries: []fsmlog.Entry{{Data: []byte(tc.data), AppendedAt: now}}}
		if isNew, err := saveInCorpus(dir, recordedPrefix, log, nil); err != nil || isNew != tc.isNew {
			t.Errorf("log %d: new is %t, error %v", i, isNew, err)
		}
	}

	files, skipped, err := readCorpus(dir)
	if err != nil || len(files) != 2 || skipped != nil {
		t.Fatalf("got %v, %v, %v", files, skipped, err)
	}
	if info, err := os.Stat(files[0].Name); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("recorded entries are not private: %v, %v", info, err)
	}
}

func TestOtherFilesAreSkippedInACorpusAndRefusedInAReplay(t *testing.T) {
	dir := t.TempDir()
	for name, call := range map[string]string{"machine.txt": `kv.apply (blob "a")`, "other.txt": "kv.add (1)"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("lockstep-fuzz 1\nowner calls "+call), 0o666); err != nil {
			t.Fatal(err)
		}
	}

	r := &run{Search: &Search{Corpus: dir}}
	files, err := r.readFiles()
	if err != nil || len(files) != 1 {
		t.Fatalf("got %v, %v", files, err)
	}
	r.outcome.Stats.Entries = 1
	report := r.outcome.Report()
	if !strings.Contains(report.Summary, "1 of 2 files of the corpus could not be run, and only the entries") ||
		!strings.Contains(report.Notes[0], "other.txt") {
		t.Errorf("got %q, %q", report.Summary, report.Notes)
	}

	r = &run{Search: &Search{Replays: []string{dir}}}
	if _, err := r.readFiles(); err == nil || !strings.Contains(err.Error(), "other.txt: this sequence was saved for") {
		t.Errorf("got %v", err)
	}
}

func TestGeneratedEntriesDoNotPassForRecorded(t *testing.T) {
	dir := t.TempDir()
	log := fsmlog.Log{Entries: []fsmlog.Entry{{IsConfiguration: true}, {Data: []byte("a"), IsGenerated: true}}}
	if _, err := saveInCorpus(dir, "", log, nil); err != nil {
		t.Fatal(err)
	}

	files, _, err := readCorpus(dir)
	if err != nil || len(files) != 1 || !strings.HasPrefix(filepath.Base(files[0].Name), "generated-") {
		t.Fatalf("got %v, %v", files, err)
	}
	if hasRecorded(files[0].Log) || givenLogs(files) != nil {
		t.Errorf("%+v counts as recorded", files[0])
	}
	f := new(Outcome).failure(&fsmcheck.Violation{Log: log})
	if saved, err := logfile.Parse("f", f.Text); err != nil || saved.HasGenerated() {
		t.Errorf("a violation is saved with generated commands, or unreadable: %v\n%s", err, f.Text)
	}
}

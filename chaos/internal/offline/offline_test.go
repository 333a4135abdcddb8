package offline

import (
	"archive/tar"
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/node"
	"github.com/lockstep-raft/lockstep/snapshot"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// stored returns a Config for a replica's folder that a release has written: a bbolt log and two checkpoints.
func stored(t *testing.T) Config {
	t.Helper()
	file, err := os.Open("../../../testdata/released/aae1873/stored.tar.gz")
	must(t, err)
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	must(t, err)
	dir, archive := t.TempDir(), tar.NewReader(unzipped)
	for h, err := archive.Next(); err != io.EOF; h, err = archive.Next() {
		must(t, err)
		if name, ok := strings.CutPrefix(h.Name, "data/n1/"); ok && h.Typeflag != tar.TypeDir {
			data, err := io.ReadAll(archive)
			if h.Typeflag == tar.TypeLink {
				data, err = os.ReadFile(filepath.Join(dir, strings.TrimPrefix(h.Linkname, "data/n1/")))
			}
			path := filepath.Join(dir, name)
			must(t, errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, data, 0o600)))
		}
	}
	var meta struct{ Cluster string }
	text, err := os.ReadFile(filepath.Join(dir, layout.MetaFile))
	must(t, errors.Join(err, json.Unmarshal(text, &meta)))
	return Config{Cluster: meta.Cluster, Folders: []Folder{{Replica: 1, Name: "n1", Dir: dir}},
		Scratch: filepath.Join(t.TempDir(), "scratch"), Seed: 1}
}

func TestValidFolderPassesEveryInspection(t *testing.T) {
	c := stored(t)
	before, _, err := fileSizes(c.Folders[0].Dir)
	must(t, err)
	var names []string
	var rounds []uint64
	for _, e := range Inspect(t.Context(), c) {
		if e.Outcome != history.OK {
			t.Fatal(e.Words())
		}
		if names = append(names, strings.TrimPrefix(e.Text, Prefix)); e.Round != 0 {
			rounds = append(rounds, e.Round)
		}
	}
	const want = "verify diff corrupt-checkpoint backup import corrupt-log start release"
	if got := strings.Join(slices.Compact(names), " "); got != want || len(rounds) != 2 {
		t.Errorf("the inspections are %q with the roots of rounds %v, want %q and two rounds", got, rounds, want)
	}
	if after, _, err := fileSizes(c.Folders[0].Dir); err != nil || !maps.Equal(before, after) {
		t.Errorf("the replica's folder has changed (%v)", err)
	}
}

func TestCorruptCheckpointNeedsAFault(t *testing.T) {
	for blamed, want := range map[bool]history.Outcome{false: history.Refused, true: history.OK} {
		c := stored(t)
		c.Folders[0].CorruptCheckpoint, c.Folders[0].CorruptLog = blamed, true
		dirs, err := replay.ListCheckpoints(filepath.Join(c.Folders[0].Dir, layout.CheckpointsDir))
		must(t, errors.Join(err, os.Truncate(filepath.Join(dirs[1], "table"), 10)))
		if events := Inspect(t.Context(), c); events[len(events)-1].Outcome != want {
			t.Errorf("with a fault %v: %s", blamed, events[len(events)-1].Words())
		}
	}
}

// Each case plants a bug in one tool, which its inspection must report.
func TestFaultyToolsAreFound(t *testing.T) {
	good := shippedTools()
	editDiff := func(edit func(*snapshot.Difference)) func(*tools) {
		return func(t *tools) {
			t.diff = func(a, b *snapshot.Checkpoint) snapshot.Difference { d := good.diff(a, b); edit(&d); return d }
		}
	}
	// afterStart replaces the result of a start on the copy of the replica's folder.
	afterStart := func(change func(node.Config, error) error) func(*tools) {
		return func(t *tools) {
			t.start = func(c node.Config) error {
				if filepath.Base(c.DataDir) == "copy" {
					return change(c, good.start(c))
				}
				return good.start(c)
			}
		}
	}
	for _, c := range []struct {
		inspection, says string
		plant            func(*tools)
	}{
		{"verify", "its summary says", func(t *tools) {
			t.inspect = func(c *snapshot.Checkpoint) snapshot.Info { i := good.inspect(c); i.Bytes--; return i }
		}},
		{"diff", "does not turn the table", editDiff(func(d *snapshot.Difference) { d.Table = d.Table[1:] })},
		{"diff", "listed pages", editDiff(func(d *snapshot.Difference) { d.Memories = nil })},
		{"corrupt-checkpoint", "verify accepts it", func(t *tools) {
			t.verify = func(dir string) (snapshot.Report, error) { r, _ := good.verify(dir); return r, nil }
		}},
		{"corrupt-checkpoint", "a scrub accepts it", func(t *tools) { t.scrub = func(string) error { return nil } }},
		{"corrupt-checkpoint", "panic: planted", func(t *tools) { t.scrub = func(string) error { panic("planted") } }},
		{"backup", "is refused, but leaves", func(t *tools) {
			t.unpack = func(stream []byte, dir string) (string, error) {
				path, err := good.unpack(stream, dir)
				if err != nil {
					_ = os.MkdirAll(filepath.Join(dir, "checkpoint-1-1-0"), 0o700)
				}
				return path, err
			}
		}},
		{"import", "over a replica's folder: it is not refused", func(t *tools) {
			t.importTo = func(f node.Founding, from string) error {
				return errors.Join(os.RemoveAll(f.DataDir), good.importTo(f, from))
			}
		}},
		{"import", "other members: it is not refused", func(t *tools) {
			t.start = func(node.Config) error { return nil }
		}},
		{"corrupt-log", "an altered entry", func(t *tools) {
			reads := byte(0)
			t.readLog = func(string) (*logContents, error) {
				reads++
				return &logContents{entries: map[uint64]raft.Log{1: {Index: 1, Term: 1, Data: []byte{reads}}}}, nil
			}
		}},
		{"start", "it is not refused", afterStart(func(node.Config, error) error { return nil })},
		{"start", "the wrong error", afterStart(func(node.Config, error) error { return io.EOF })},
		{"start", "changes the folder", afterStart(func(c node.Config, err error) error {
			return errors.Join(err, os.Remove(filepath.Join(c.DataDir, replay.LogFile)))
		})},
		{"release", "after Release", func(t *tools) {
			t.release = func(raft.LogStore, raft.StableStore) error { return nil }
		}},
		{"release", "after Adopt", func(t *tools) {
			t.adopt = func(log raft.LogStore, stable raft.StableStore) error {
				last, err := log.LastIndex()
				return errors.Join(err, good.adopt(log, stable), log.DeleteRange(last, last))
			}
		}},
	} {
		t.Run(c.inspection+" "+c.says, func(t *testing.T) {
			faulty := good
			c.plant(&faulty)
			events := inspectWith(t.Context(), stored(t), faulty)
			e := events[len(events)-1]
			if e.Outcome != history.Refused || !strings.HasPrefix(e.Text, Prefix+c.inspection+":") ||
				!strings.Contains(e.Text, c.says) {
				t.Errorf("the last event is: %s", e.Words())
			}
		})
	}
}

func TestFullDiskIsNoViolation(t *testing.T) {
	full := shippedTools()
	full.scrub = func(string) error { return syscall.ENOSPC }
	events := inspectWith(t.Context(), stored(t), full)
	if e := events[len(events)-1]; e.Outcome != history.Unknown {
		t.Errorf("the last event is: %s", e.Words())
	}
}

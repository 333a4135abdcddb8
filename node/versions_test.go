package node

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/internal/datadir"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/raftguard"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// picture returns the contents, mode and mtime of every file in a folder.
func picture(t *testing.T, dir string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		content := []byte(nil)
		if entry.Type().IsRegular() {
			if content, err = os.ReadFile(path); err != nil {
				return err
			}
		}
		out[path] = info.Mode().String() + info.ModTime().Format(time.RFC3339Nano) + string(content)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// edit changes every file that a pattern finds.
func edit(t *testing.T, pattern string, change func([]byte)) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("%s: %d files, %v", pattern, len(paths), err)
	}
	for _, path := range paths {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		change(content)
		if err := errors.Join(os.Chmod(path, 0o600), os.WriteFile(path, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// A start with another version of any format is refused: both versions are named, and no file is touched.
func TestAStartWithAnotherVersionIsRefused(t *testing.T) {
	number := func(magic string) func([]byte) {
		return func(content []byte) {
			at := bytes.LastIndex(content, []byte(magic))
			binary.LittleEndian.PutUint32(content[at+len(magic):], 9)
		}
	}
	for _, test := range []struct {
		what, want string
		change     func(t *testing.T, dir string)
	}{
		{"data folder", "has format 9, this program reads formats 3 to 7", func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, datadir.MetaFile), func(b []byte) { b[bytes.IndexByte(b, ':')+1] = '9' })
		}},
		{"manifest", "manifest has version 9, this program reads version 3", func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, datadir.CheckpointsDir, "*", "manifest"), func(b []byte) { b[8] = 9 })
		}},
		{"state table", "table has version 9, this program reads versions 3 to 5", func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, datadir.CheckpointsDir, "*", "table"), func(b []byte) { b[1] = 9 })
		}},
		{"page file", ".pages has version 9, this program reads version 1", func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, datadir.CheckpointsDir, "*", "*.pages"), number("LSPAGES\x01"))
		}},
		{"tree file", ".tree has version 9, this program reads version 1", func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, datadir.CheckpointsDir, "*", "*.tree"), number("LSTREE\x00\x01"))
		}},
		{"log file", "raft.db has version 9, this program reads version 1", func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, datadir.RaftFile), func(b []byte) { b[11], b[44] = 9, ^b[44] })
		}},
		{"rounds", "the round has version 9, this program reads versions 2 to 6", func(t *testing.T, dir string) {
			edit(t, filepath.Join(dir, datadir.RaftFile), func(b []byte) {
				for at := 0; ; at += 5 {
					next := bytes.Index(b[at:], []byte(datadir.RoundMagic))
					if next < 0 {
						return
					}
					at += next
					b[at+4] = 9
				}
			})
		}},
		{"one round of a newer program", "the round has version 9, this program reads versions 2 to 6",
			appendNewerRound},
	} {
		t.Run(test.what, func(t *testing.T) {
			c, client := startCounting(t, 1, 0, func(cfg *Config) {
				cfg.CheckpointEvery, cfg.CheckpointsKept = 5, 2
				if test.what == "log file" || test.what == "rounds" {
					cfg.LogStore = "wal"
				}
			})
			c.add(client, "counter", 12)
			c.eventually("two checkpoints", func() bool {
				metas, err := c.nodes[0].current().checkpoints.List()
				return err == nil && len(metas) == 2
			})
			c.stop(0)
			dir := c.cfgs[0].DataDir
			test.change(t, dir)
			before := picture(t, dir)
			n, err := Start(c.cfgs[0])
			if err == nil {
				_ = n.Stop()
				t.Fatal("started")
			}
			if !snapshot.IsOtherVersion(err) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want %q", err, test.want)
			}
			after := picture(t, dir)
			for path := range before {
				if before[path] != after[path] {
					t.Errorf("%s was changed", path)
				}
			}
			if len(after) != len(before) {
				t.Errorf("%d files and folders, there were %d", len(after), len(before))
			}
		})
	}
}

// An old folder gets the newest format before its replica runs, and keeps its own if the start is refused.
func TestAStartRaisesTheFormat(t *testing.T) {
	c, _ := startCounting(t, 1, 1, func(*Config) {})
	c.stop(0)
	path := filepath.Join(c.cfgs[0].DataDir, datadir.MetaFile)
	edit(t, path, func(b []byte) { b[bytes.IndexByte(b, ':')+1] = '5' })
	format := func() int {
		var meta datadir.Meta
		text, err := os.ReadFile(path)
		if err := errors.Join(err, json.Unmarshal(text, &meta)); err != nil {
			t.Fatal(err)
		}
		return meta.Format
	}

	for name, change := range map[string]func(*Config){
		"another cluster": func(cfg *Config) { cfg.ClusterID = "other" },
		"other members": func(cfg *Config) {
			cfg.Peers = append(slices.Clone(cfg.Peers), Peer{ID: "n2", Raft: "127.0.0.1:1", HTTP: "127.0.0.1:2"})
		},
	} {
		cfg := c.cfgs[0]
		change(&cfg)
		n, err := Start(cfg)
		if err == nil {
			_ = n.Stop()
		}
		if _, isRefused := errors.AsType[*datadir.DataDirError](err); !isRefused || format() != 5 {
			t.Fatalf("%s: format %d, %v", name, format(), err)
		}
	}

	n, err := Start(c.cfgs[0])
	if err != nil {
		t.Fatal(err)
	}
	defer n.Stop()
	if got := format(); got != datadir.Format {
		t.Errorf("a running replica has format %d", got)
	}
}

// A flipped bit in a version field must not keep a replica from starting, although no other checkpoint vouches for it.
func TestAnImplausibleVersionIsCorruption(t *testing.T) {
	magics := map[string]string{"manifest": "LSCHECK\x01", "*.pages": "LSPAGES\x01", "*.tree": "LSTREE\x00\x01"}
	for file, magic := range magics {
		t.Run(file, func(t *testing.T) {
			c, client := startCounting(t, 1, 0, func(cfg *Config) { cfg.CheckpointEvery = 5 })
			c.add(client, "counter", 6)
			c.eventually("a checkpoint", func() bool { return c.nodes[0].Status().Checkpoints.Count > 0 })
			c.stop(0)
			dir := c.cfgs[0].DataDir
			edit(t, filepath.Join(dir, datadir.CheckpointsDir, "checkpoint-*", file), func(b []byte) {
				b[bytes.LastIndex(b, []byte(magic))+len(magic)+3] = 2
			})
			n, err := Start(c.cfgs[0])
			if err != nil {
				t.Fatal(err)
			}
			_ = n.Stop()
		})
	}
}

// appendNewerRound puts a round of version 9 behind the log, as a newer program stores it.
func appendNewerRound(t *testing.T, dir string) {
	logs, err := logstore.Open(filepath.Join(dir, datadir.RaftFile), logstore.WAL)
	if err != nil {
		t.Fatal(err)
	}
	last, err := logs.LastIndex()
	if err != nil {
		t.Fatal(err)
	}
	data, err := (&fsm.Round{}).Encode()
	if err != nil {
		t.Fatal(err)
	}
	data[4] = 9
	if err := errors.Join(raftguard.CheckedLog(logs).StoreLog(&raft.Log{Index: last + 1, Term: 9, Type: raft.LogCommand,
		Data: data, AppendedAt: time.Now()}), logs.Close()); err != nil {
		t.Fatal(err)
	}
}

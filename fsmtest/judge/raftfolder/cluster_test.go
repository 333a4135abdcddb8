package raftfolder_test

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	bolt "go.etcd.io/bbolt"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// logOf returns an entry for each digit, which is its term. The first has index 1, and a dot is a gap.
func logOf(terms string) (entries []*raft.Log) {
	for i, term := range terms {
		if term != '.' {
			entries = append(entries, raftfiles.Command(uint64(i+1), uint64(term-'0'), fmt.Sprint("secret ", i+1)))
		}
	}
	return entries
}

// termsOf is the inverse of logOf. It also checks the entries.
func termsOf(t *testing.T, h raftfolder.History) (terms string) {
	for i := range h.Last() {
		if h.Reach(i) == i {
			terms += "."
			continue
		}
		entries, err := h.Read(i+1, i+1)
		must(t, err)
		got, want := entries[0], raftfiles.Command(i+1, 0, fmt.Sprint("secret ", i+1))
		if len(entries) != 1 || !bytes.Equal(got.Data, want.Data) || !got.AppendedAt.Equal(want.AppendedAt) {
			t.Errorf("entry %d is %v", i+1, entries)
		}
		terms += fmt.Sprint(got.Term)
	}
	return terms
}

func open(t testing.TB, dirs ...string) (*raftfolder.Cluster, error) {
	c, err := raftfolder.Open(t.Context(), dirs, t.TempDir(), func(string) {})
	if err == nil {
		t.Cleanup(c.Close)
	}
	return c, err
}

func TestHistory(t *testing.T) {
	for name, c := range map[string]struct{ a, b, snapshotOfB, history, tailOfA string }{
		"a node lags":                  {a: "112", b: "11223", history: "11223", tailOfA: "112"},
		"two logs join":                {a: "1122", b: "....23", snapshotOfB: "....2", history: "112223", tailOfA: "1122"},
		"a longer tail is uncommitted": {a: "112222", b: "1123", history: "1123", tailOfA: "112"},
		"the higher term has lost":     {a: "113", b: "1124", history: "1124", tailOfA: "11"},
		"a tail that may be stale bridges no gap": {a: "1122", b: "....33", snapshotOfB: "....3", history: "....33",
			tailOfA: "1122"},
		"stale entries stay before an installed snapshot": {a: "11333", b: "11223", snapshotOfB: "...3",
			history: "11333", tailOfA: "11333"},
		"the installed snapshot is reaped": {a: "..333", b: "112233", snapshotOfB: ".....3", history: "..3333"},
		"a snapshot overrules a tail":      {a: "11222", snapshotOfB: "...3", tailOfA: "112"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			raftfiles.Append(t, "a", logOf(c.a)...)
			raftfiles.Append(t, "b", logOf(c.b)...)
			for _, last := range logOf(c.snapshotOfB) {
				raftfiles.Snapshot(t, "b", last, nil)
			}

			cluster, err := open(t, "a", "b")
			must(t, err)
			history, tail := termsOf(t, cluster.History), termsOf(t, cluster.Nodes[0].Tail)
			if history != c.history || tail != c.tailOfA {
				t.Errorf("history %q and tail %q, want %q and %q", history, tail, c.history, c.tailOfA)
			}
		})
	}
}

func replaceIn(path, old, with string) error {
	data, err := os.ReadFile(path)
	return cmp.Or(err, os.WriteFile(path, bytes.ReplaceAll(data, []byte(old), []byte(with)), 0o600))
}

// Each case changes one of two valid folders.
func TestEachFaultHasItsMessage(t *testing.T) {
	const log = "a/raft/raft.db"
	var snapshot string
	appendTo := func(dir string, entries ...*raft.Log) func() error {
		return func() error {
			raftfiles.Append(t, dir, entries...)
			return nil
		}
	}

	for _, c := range []struct {
		want   string
		change func() error
	}{
		{"damaged [] unread []", func() error { return os.MkdirAll("a/raft/snapshots/2-9-1.tmp", 0o700) }},
		{"damaged [] unread []", func() error { return os.Symlink("..", "a/raft/loop") }},
		{"damaged [] unread []", appendTo("a/stable")},
		{"unread [a Badger store]", func() error { return os.WriteFile("a/secret.vlog", nil, 0o600) }},
		{"unread [snapshots of another store", func() error {
			return cmp.Or(os.Rename(snapshot+"/state.bin", snapshot+"/data"), replaceIn(snapshot+"/meta.json", "CRC", "x"))
		}},
		{"damaged [] unread [snapshots of", func() error { return replaceIn(snapshot+"/meta.json", "CRC", "x") }},
		{"has no checksum", func() error {
			return cmp.Or(os.CopyFS(snapshot+"0", os.DirFS(snapshot)), replaceIn(snapshot+"/meta.json", "CRC", "x"))
		}},
		{"raft.db is a destroyed log, or of another", func() error { return os.WriteFile(log, []byte("*3"), 0o600) }},
		{"logs.dat is a destroyed", func() error { return cmp.Or(os.Truncate(log, 0), os.Rename(log, "a/logs.dat")) }},
		{"a bolt database below a is damaged", func() error {
			return cmp.Or(os.Truncate(log, 100), os.Rename(log, "a/secret-blog.db"))
		}},
		{"a file or folder below b", func() error { return os.Symlink("secret", "b/secret") }},
		{"entry 6 has other bytes", func() error {
			for _, dir := range []string{"a/raft", "b"} {
				raftfiles.Append(t, dir, &raft.Log{Index: 6, Term: 3, Data: []byte(dir), AppendedAt: time.Unix(9, 9)})
			}
			return nil
		}},
		{"checksum", func() error { return replaceIn(snapshot+"/state.bin", "state", "stale") }},
		{"has 3 bytes, and should have 12", func() error { return os.Truncate(snapshot+"/state.bin", 3) }},
		{"state.bin is missing", func() error { return os.Remove(snapshot + "/state.bin") }},
		{"meta.json is invalid", func() error { return os.Truncate(snapshot+"/meta.json", 9) }},
		{"not those of its ID", func() error { return replaceIn(snapshot+"/meta.json", `"Index":3`, `"Index":4`) }},
		{"it is empty", func() error { return os.Truncate(log, 0) }},
		{"no valid header", func() error { return os.Truncate(log, 100) }},
		{"is truncated", func() error { return os.Truncate(log, 3*int64(os.Getpagesize())) }},
		{"after index 3 does not decode", func() error { return replaceIn(log, "\xa8secret 4", "\xc1secret 4") }},
		{"entry 4 has other bytes", func() error { return replaceIn(log, "secret 4", "secret 5") }},
		{"it lacks entry 6", appendTo("a/raft", logOf("......2")...)},
		{"two clusters: entry 4", appendTo("b", &raft.Log{Index: 4, Term: 2, Data: []byte("other secret")})},
		{"no member in common", appendTo("b", &raft.Log{Index: 6, Term: 2, Type: raft.LogConfiguration,
			Data: raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "z"}}})})},
		{"has two logs", appendTo("a/other", logOf("1")...)},
		{"the same node", func() error { return cmp.Or(os.RemoveAll("b"), os.Symlink("a/raft", "b")) }},
		{"b has no snapshot", func() error { return os.Remove("b/raft.db") }},
		{"its node is running", func() error {
			store, err := raftboltdb.NewBoltStore(log)
			t.Cleanup(func() { store.Close() })
			return err
		}},
	} {
		t.Chdir(t.TempDir())
		entries := logOf("12222")
		raftfiles.Append(t, "a/raft", entries...)
		raftfiles.Append(t, "b", entries...)
		snapshot = raftfiles.Snapshot(t, "a/raft", entries[2], []byte("secret state"))
		must(t, c.change())

		cluster, err := open(t, "b", "a")
		got := fmt.Sprint(err)
		if err == nil {
			a := cluster.Nodes[1]
			got = fmt.Sprint("damaged ", a.Corruptions, " unread ", a.Unread, a.Doubts)
		}
		if !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// An early raft has written neither Extensions nor AppendedAt.
func TestEntryOfAnEarlyRaft(t *testing.T) {
	dir := t.TempDir()
	raftfiles.Append(t, dir)
	db, err := bolt.Open(filepath.Join(dir, "raft.db"), 0, nil)
	must(t, err)
	must(t, cmp.Or(db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("logs")).Put([]byte{7: 1}, []byte("\x84\xa4Data\xa1x\xa5Index\x01\xa4Term\x02\xa4Type\x00"))
	}), db.Close()))

	cluster, err := open(t, dir)
	must(t, err)
	if entries, err := cluster.History.Read(1, 1); err != nil || string(entries[0].Data) != "x" {
		t.Errorf("got %v, %v", entries, err)
	}
}

func FuzzDamagedLog(f *testing.F) {
	dir := f.TempDir()
	raftfiles.Append(f, dir, logOf(strings.Repeat("2", 200))...)
	valid, err := os.ReadFile(filepath.Join(dir, "raft.db"))
	must(f, err)
	for page := range uint(12) {
		f.Add(page*4096+16, []byte{0xff, 0xff, 0xff, 0x7f, 0xff, 0xff})
	}

	f.Fuzz(func(t *testing.T, at uint, patch []byte) {
		data, dir := bytes.Clone(valid), t.TempDir()
		copy(data[at%uint(len(data)):], patch)
		must(t, os.WriteFile(filepath.Join(dir, "raft.db"), data, 0o600))
		_, err := open(t, dir)
		must(t, err)
	})
}

func BenchmarkOpen100000Entries(b *testing.B) {
	const count = 100_000
	dir := b.TempDir()
	var entries []*raft.Log
	for i := range uint64(count) {
		entries = append(entries, raftfiles.Command(i+1, 2, strings.Repeat("x", 200)))
	}
	raftfiles.Append(b, dir, entries...)

	for b.Loop() {
		if c, err := open(b, dir); err != nil || c.History.Reach(0) != count {
			b.Fatal("entries are missing: ", err)
		}
	}
}

func BenchmarkOpen20000Terms(b *testing.B) {
	dir := b.TempDir()
	var entries []*raft.Log
	for i := range uint64(20_000) {
		entries = append(entries, &raft.Log{Index: i + 1, Term: i + 1, Type: raft.LogNoop})
	}
	raftfiles.Append(b, dir, entries...)

	for b.Loop() {
		_, err := open(b, dir)
		must(b, err)
	}
}

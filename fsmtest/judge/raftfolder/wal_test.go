package raftfolder_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"

	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
)

// expect checks the error of Open, or else a summary of the first node.
func expect(t *testing.T, want string, dirs ...string) {
	t.Helper()
	cluster, err := open(t, dirs...)
	got := fmt.Sprint(err)
	if err == nil {
		n := cluster.Nodes[0]
		got = fmt.Sprintf("log %s snapshots %d damaged %v doubts %v unread %v", termsOf(t, cluster.History),
			len(n.Snapshots), n.Corruptions, n.Doubts, n.Unread)
		cluster.Close()
	}
	if !strings.Contains(got, want) || strings.Contains(got, "secret") || strings.Contains(got, "archive-") {
		t.Errorf("got %q, want %q", got, want)
	}
}

const (
	healthy = "damaged [] doubts [] unread []"

	sealed = "a/wal/00000000000000000001-0000000000000000.wal"
	tail   = "a/wal/00000000000000000005-0000000000000001.wal"
)

// writeWAL writes the log ".1113333" to dir/a/wal, an entry a batch. It is compacted, and has had its end replaced.
func writeWAL(t testing.TB, dir string) {
	must(t, os.MkdirAll(dir+"/a/wal", 0o700))
	store, err := wal.Open(dir+"/a/wal", wal.WithSegmentSize(4096))
	must(t, err)
	must(t, cmp.Or(store.StoreLogs(logOf("111122")), store.DeleteRange(5, 6), store.DeleteRange(1, 1)))
	for _, e := range logOf("....3333") {
		must(t, store.StoreLog(e))
	}
	must(t, store.Close())
}

func patch(path string, offset int64, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(data, offset)
	return cmp.Or(err, file.Close())
}

func TestEachFaultOfAWALHasItsMessage(t *testing.T) {
	const meta, wrongSum = "a/wal/wal-meta.db", " is damaged: it is truncated or has a wrong checksum"
	const header, batch = 32, 48
	const torn = "log .111333 snapshots 0 damaged [] doubts [] unread [an incomplete write"
	valid := t.TempDir()
	writeWAL(t, valid)

	for _, c := range []struct {
		want   string
		change func() error
	}{
		{"log .1113333 snapshots 0 " + healthy, func() error { return nil }},
		{"log .111 snapshots 0 " + healthy, func() error { return patch(tail, 0, make([]byte, 4096)) }},
		{torn, func() error { return replaceIn(tail, "secret 8", "secret \x00") }},
		{torn, func() error { return patch(tail, header+3*batch+16, make([]byte, batch)) }},
		{tail + wrongSum, func() error { return replaceIn(tail, "secret 6", "secret 0") }},
		{tail + wrongSum, func() error { return patch(tail, header+batch, make([]byte, 8)) }},
		{tail + wrongSum, func() error {
			return cmp.Or(replaceIn(tail, "secret 7", "secret 0"), replaceIn(tail, "secret 8", "secret 0"))
		}},
		{sealed + wrongSum, func() error { return replaceIn(sealed, "secret 3", "secret 0") }},
		{sealed + wrongSum, func() error { return os.Truncate(sealed, 100) }},
		{"a/wal is damaged: " + filepath.Base(sealed) + " is missing", func() error { return os.Remove(sealed) }},
		{"doubts [" + tail + " is missing or", func() error { return os.Remove(tail) }},
		{"doubts [" + tail + " is missing or", func() error { return os.Truncate(tail, header+batch) }},
		{"doubts [a/wal has segments of raft-wal, but no wal-meta.db]", func() error { return os.Remove(meta) }},
		{meta + " is damaged: it is empty", func() error { return os.Truncate(meta, 0) }},
		{"older than a segment", func() error { return os.Link(tail, strings.Replace(tail, "1.wal", "2.wal", 1)) }},
		{healthy, func() error { return os.Link(sealed, strings.Replace(sealed, "1-", "0-", 1)) }},
		{"custom codec", func() error { return replaceIn(meta, `"Codec":1`, `"Codec":7`) }},
		{"raft.db, a log up to entry 9 that a migration seems to have left", func() error {
			raftfiles.Append(t, "a", logOf("111122222")...)
			return nil
		}},
		{"its node is running", func() error {
			store, err := wal.Open("a/wal")
			t.Cleanup(func() { store.Close() })
			return err
		}},
	} {
		t.Chdir(t.TempDir())
		must(t, cmp.Or(os.CopyFS(".", os.DirFS(valid)), c.change()))
		before, _ := os.ReadFile(tail)
		expect(t, c.want, "a")
		if after, _ := os.ReadFile(tail); !bytes.Equal(before, after) {
			t.Errorf("%s: the last segment has changed", c.want)
		}
	}
}

// The entries fill several segments, and look like commit frames at each alignment.
func TestEntriesAreThoseThatRaftWALReads(t *testing.T) {
	dir := t.TempDir()
	store, err := wal.Open(dir, wal.WithSegmentSize(200_000))
	must(t, err)
	want := make([]raft.Log, 20)
	for i := range want {
		e := raftfiles.Command(uint64(i+1), 300,
			strings.Repeat("x", i)+strings.Repeat("\x03\x00\x00\x00\x00\x00\x00\x00", 500*i))
		e.Extensions = make([]byte, i%3)
		e.Type = raft.LogType(i % 2)
		must(t, cmp.Or(store.StoreLog(e), store.GetLog(e.Index, &want[i])))
	}
	must(t, store.Close())

	cluster, err := open(t, dir)
	must(t, err)
	if got, err := cluster.History.Read(1, 20); !reflect.DeepEqual(got, want) {
		t.Errorf("the entries differ: %v, %v", err, cluster.Nodes[0].Corruptions)
	}
}

type jsonCodec struct{}

func (jsonCodec) ID() uint64                            { return wal.FirstExternalCodecID }
func (jsonCodec) Encode(e *raft.Log, w io.Writer) error { return json.NewEncoder(w).Encode(e) }
func (jsonCodec) Decode(b []byte, e *raft.Log) error    { return json.Unmarshal(b, e) }

func TestCustomCodecIsNoCorruption(t *testing.T) {
	dir := t.TempDir()
	store, err := wal.Open(dir, wal.WithSegmentSize(4096), wal.WithCodec(jsonCodec{}))
	must(t, err)
	must(t, cmp.Or(store.StoreLogs(logOf("11")), store.Close()))
	expect(t, "damaged [] doubts [] unread [a raft-wal store with a custom codec]", dir)
}

func TestSourceOfAMigrationIsNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	raftfiles.Append(t, "a", logOf("11")...)
	raftfiles.Append(t, "a/old", logOf("11")...)
	expect(t, "remove either", "a")

	must(t, os.RemoveAll("a/old"))
	store, err := raftboltdb.NewBoltStore("a/raft-v2.db")
	must(t, err)
	must(t, cmp.Or(store.StoreLogs(logOf("112")), store.Close()))
	expect(t, "remove a/raft.db from", "a")
}

func FuzzDamagedWAL(f *testing.F) {
	valid := f.TempDir()
	writeWAL(f, valid)
	f.Add(true, uint8(36), []byte{0xff, 0xff, 0xff, 0xff})
	f.Add(false, uint8(0), []byte{0})

	f.Fuzz(func(t *testing.T, inTail bool, at uint8, data []byte) {
		dir := t.TempDir()
		path := filepath.Join(dir, map[bool]string{false: sealed, true: tail}[inTail])
		must(t, cmp.Or(os.CopyFS(dir, os.DirFS(valid)), patch(path, int64(at), data)))
		expect(t, "log ", dir) // it checks each entry that is left
	})
}

// A node is killed after the write that fills a segment, and before wal-meta.db says so.
func TestSealedTailIsADoubt(t *testing.T) {
	t.Chdir(t.TempDir())
	writeWAL(t, ".")
	must(t, os.CopyFS("b/wal", os.DirFS("a/wal")))
	store, err := wal.Open("b/wal", wal.WithSegmentSize(4096))
	must(t, err)
	large := logOf("........3")[0]
	large.Extensions = make([]byte, 4096)
	next := logOf(".........3")[0]
	must(t, cmp.Or(store.StoreLog(large), store.StoreLog(next), store.Close(), os.Rename("b"+tail[1:], tail)))
	expect(t, "doubts ["+tail+" is sealed", "a")

	store, err = wal.Open("a/wal")
	must(t, err)
	defer store.Close()
	if store.StoreLog(next) == nil {
		t.Error("raft-wal appends to it")
	}
}

func TestEmptiedWALIsLaterThanTheSourceOfItsMigration(t *testing.T) {
	t.Chdir(t.TempDir())
	writeWAL(t, ".")
	store, err := wal.Open("a/wal", wal.WithSegmentSize(4096))
	must(t, err)
	must(t, cmp.Or(store.DeleteRange(2, 8), store.Close()))
	raftfiles.Append(t, "a", logOf("111")...)
	expect(t, "log  snapshots 0 damaged [] doubts [] unread [raft.db, a log up to entry 3", "a")

	// The node has gone back to bolt.
	raftfiles.Append(t, "a", logOf("111133333")...)
	expect(t, "log 111133333 snapshots 0 "+healthy, "a")
}

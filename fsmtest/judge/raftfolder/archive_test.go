package raftfolder_test

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/raftfolder"
	"github.com/lockstep-raft/lockstep/internal/dev/raftfiles"
)

func shell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", script, err, out)
	}
}

// Each script makes x from the node a, or from the unpacked backup b.
func TestArchivesAndBackups(t *testing.T) {
	const node, backup = "log .1113333 snapshots 1 " + healthy, "log  snapshots 1 " + healthy
	valid := t.TempDir()
	t.Chdir(valid)
	writeWAL(t, ".")
	raftfiles.Snapshot(t, "a", logOf("..1")[0], []byte("secret"))
	raftfiles.Append(t, "bolt", logOf("12")...)
	shell(t, `mkdir b; cd b; printf secret >state.bin
		echo '{"Version":1,"ID":"2-9-1700000000000","Index":9,"Term":2,"Size":6}' >meta.json
		sha256sum state.bin meta.json >SHA256SUMS`)

	for _, c := range []struct{ script, others, want string }{
		{script: "tar cf x a", want: node},
		{script: "tar cf x bolt", want: "log 12 snapshots 0 " + healthy},
		{script: "tar czf x --mode=0 -C a .", want: node},
		{script: "truncate -s 1M " + tail + "; tar cSf x a", want: node},
		{script: "truncate -s 1M " + tail + "; tar cSf x --format=pax a", want: node},
		{script: "mv a/wal a/z; ln -s z a/wal; ln -s gone a/link; mkfifo a/pipe; tar cf x a", want: node},
		{script: "ln " + tail + " first; tar cf x first a a; tar rf x a", want: node},
		{script: "touch a/wal/._1.wal; tar czf x a; truncate -s %10240 x", want: node},
		{script: "mv b a/backup; mv a x", want: "snapshots 1 damaged [] doubts [] unread [snapshots of another"},
		{script: "tar cf x a", others: "./x", want: "the same node"},
		{script: "rm " + sealed + "; tar cf x a", want: "[x/a/wal is damaged"},
		{script: "cp -r a c; tar cf x a c", want: "x has two logs, x/"},

		{script: "mv b x", want: backup},
		{script: "tar czf x -C b meta.json state.bin SHA256SUMS", want: backup},
		{script: "tar czf x b", others: "a", want: "x is a backup"},
		{script: "printf Secret >b/state.bin; tar czf x -C b .", want: "x is damaged: the checksum of state.bin"},
		{script: "echo >>b/meta.json; mv b x", want: "the checksum of meta.json"},
		{script: "sed -i 1d b/SHA256SUMS; mv b x", want: "the checksum of state.bin"},
		{script: "mv a/snapshots/* x; cp b/SHA256SUMS x", want: "the checksum of meta.json"},
		{script: "rm b/SHA256SUMS; mv b x", want: "snapshots 0"},

		{script: "tar cf x b; truncate -s 1536 x", want: "x is damaged: it is truncated"},
		{script: "tar czf x b; truncate -s 20 x", want: "x is damaged: it is truncated"},
		{script: "tar czf x b; truncate -s -4 x", want: "x is damaged: it is truncated"},
		{script: "tar czf x b; truncate -s -8 x; truncate -s +8 x", want: "x is damaged: gzip: invalid checksum"},
		{script: "echo BZh9 >x", want: "compressed with bzip2"},
		{script: "cp a/wal/wal-meta.db x", want: "no tar or gzipped tar"},
		{script: "touch x", want: "empty"},
		{script: "mkfifo x", want: "is a pipe"},
	} {
		t.Run(c.script, func(t *testing.T) {
			t.Chdir(t.TempDir())
			must(t, os.CopyFS(".", os.DirFS(valid)))
			shell(t, c.script)
			expect(t, c.want, strings.Fields("x "+c.others)...)
		})
	}
}

func TestRefusedArchives(t *testing.T) {
	const leaves = "leaves the archive's folder"
	outside := filepath.Join(t.TempDir(), "secret")
	t.Chdir(t.TempDir())
	link := func(name, target string) tar.Header {
		return tar.Header{Typeflag: tar.TypeSymlink, Name: name, Linkname: target}
	}

	for _, c := range []struct {
		want    string
		headers []tar.Header
	}{
		{leaves, []tar.Header{{Name: "../secret"}}},
		{leaves, []tar.Header{{Name: outside}}},
		{leaves, []tar.Header{link("secret", outside)}},
		{leaves, []tar.Header{link("secret", "..")}},
		{leaves, []tar.Header{link("secret", "here/.."), link("here", ".")}},
		{leaves, []tar.Header{link("here", "."), link("up", "here/.."), {Name: "up/secret"}}},
		{leaves, []tar.Header{{Typeflag: tar.TypeLink, Name: "a/b", Linkname: "../secret"}}},
		{"limit of 64 GiB", []tar.Header{{Name: "secret", Size: 64<<30 + 1}}},
	} {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for _, h := range c.headers {
			must(t, w.WriteHeader(&h))
		}
		_ = w.Close() // the large file lacks its data
		must(t, os.WriteFile("x", archive.Bytes(), 0o600))
		expect(t, c.want, "x")
	}

	shell(t, `touch ._a; tar cf one ._a; truncate -s 512 one
		cat $(yes one | head -n 400) | gzip >many; cat $(yes many | head -n 251) >x`)
	expect(t, "100000 entries", "x")

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := raftfolder.Open(ctx, []string{"x"}, t.TempDir(), func(string) { cancel() })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("an interrupted Open returns %v", err)
	}
}

package storedstate_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/lockstep-raft/lockstep/chaos/drill"
	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/recovery/storedstate"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// stored unpacks what a release has stored.
func stored(t *testing.T, release string) string {
	t.Helper()
	longtest.Require(t, "runs tar and compiles modules")
	dir := t.TempDir()
	archive := filepath.Join("../../testdata/released", release, "stored.tar.gz")
	if out, err := exec.Command("tar", "-xzf", archive, "--no-same-owner", "-C", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// fingerprint returns the mode, time and hash of everything below dir.
func fingerprint(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		content, _ := os.ReadFile(path) // a folder has none
		files[path] = fmt.Sprint(info.Mode(), info.ModTime(), sha256.Sum256(content))
		return nil
	}))
	return files
}

func open(t *testing.T, source string) *storedstate.State {
	t.Helper()
	s, err := storedstate.Open(t.Context(), source, storedstate.Options{Scratch: t.TempDir()})
	must(t, err)
	return s
}

func TestEverySourceOpensAndStaysUnchanged(t *testing.T) {
	for _, c := range []struct {
		release, source, root string
		fromLog               bool
	}{
		{"5eaa3a7", "data/n1", "903362eb91aa71d7", true},
		{"5eaa3a7", "data/n1/checkpoints", "46803b37ad8caed0", false},
		{"5eaa3a7", "data/n1/checkpoints/checkpoint-604-3-1", "46803b37ad8caed0", false},
		{"77f368f", "data", "527535fc1873f14c", true},
		{"77f368f", "backup.lockstep", "4658b0bc0ccd1539", false},
	} {
		t.Run(c.release+"/"+c.source, func(t *testing.T) {
			dir := stored(t, c.release)
			before := fingerprint(t, dir)
			s := open(t, filepath.Join(dir, c.source))
			if !maps.Equal(before, fingerprint(t, dir)) {
				t.Error("the source has changed")
			}
			omitsLog := filepath.Base(c.source) == "checkpoints" // the user has chosen no round
			if !strings.HasPrefix(s.Root.String(), c.root) || s.Voters != 3 || c.fromLog != (s.LogRounds > 0) ||
				(len(s.Notes) > 0) != omitsLog || s.Omits.Unread != omitsLog || s.Time.Year() < 2020 {
				t.Errorf("got %+v, want root %s", s, c.root)
			}
			must(t, os.RemoveAll(dir))
			_, err := snapshot.Verify(s.Checkpoint, fsm.Hashing())
			must(t, err)
			_, modules, err := drill.StoredLoad(s)
			must(t, err)
			if len(modules) == 0 {
				t.Error("no modules")
			}
			for i, m := range modules {
				if want := s.Contents.Canisters[i]; m.Name != want.Name || m.Hash != want.Module || !m.Installed {
					t.Errorf("module %s with hash %s, want %s with %s", m.Name, m.Hash, want.Name, want.Module)
				}
			}
		})
	}
}

func TestRunningReplicaGivesItsCheckpointWithANote(t *testing.T) {
	replica := filepath.Join(stored(t, "5eaa3a7"), "data/n1")
	lock, err := os.Open(filepath.Join(replica, "lock"))
	must(t, err)
	defer lock.Close()
	must(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	if s := open(t, replica); s.Round != 600 || len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "in use") {
		t.Errorf("round %d, notes %q", s.Round, s.Notes)
	}
}

// The only log belongs to a member that left long ago. The other members' checkpoints are newer.
func TestNewerCheckpointWinsOverAnOldLog(t *testing.T) {
	data := filepath.Join(stored(t, "5eaa3a7"), "data")
	must(t, os.RemoveAll(filepath.Join(data, "n3")))
	must(t, os.Remove(filepath.Join(data, "n1/raft.db")))
	must(t, os.RemoveAll(filepath.Join(data, "n2")))
	must(t, os.Rename(filepath.Join(stored(t, "77f368f"), "data/n2"), filepath.Join(data, "n2")))
	if s := open(t, data); s.Round != 600 {
		t.Errorf("round %d, want 600", s.Round)
	}
}

func TestLogReplacesACorruptCheckpoint(t *testing.T) {
	replica := filepath.Join(stored(t, "77f368f"), "data/n2")
	want := open(t, replica)
	checkpoints, err := replay.ListCheckpoints(filepath.Join(replica, "checkpoints"))
	must(t, err)
	files, err := filepath.Glob(filepath.Join(checkpoints[len(checkpoints)-1], "*.pages"))
	must(t, err)
	for _, path := range files { // older checkpoints may share the file
		content, err := os.ReadFile(path)
		must(t, errors.Join(err, os.Remove(path)))
		content[len(content)/2] ^= 1
		must(t, os.WriteFile(path, content, 0o600))
	}
	if got := open(t, replica); got.Round != want.Round || got.Root != want.Root || !got.Corrupt {
		t.Errorf("round %d, root %s, corrupt %v; want %d, %s", got.Round, got.Root, got.Corrupt, want.Round, want.Root)
	}
}

func TestBadSourcesLeaveNothing(t *testing.T) {
	dir := stored(t, "77f368f")
	whole, err := os.ReadFile(filepath.Join(dir, "backup.lockstep"))
	must(t, err)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(whole)
	must(t, errors.Join(err, w.Close()))
	flipped := bytes.Clone(whole)
	flipped[len(flipped)/2] ^= 1
	for name, content := range map[string][]byte{"empty": nil, "text": []byte("hello"), "cut": whole[:len(whole)-1],
		"flipped": flipped, "cut.gz": packed.Bytes()[:packed.Len()/2], "whole.gz": packed.Bytes()} {
		path, scratch := filepath.Join(dir, name), t.TempDir()
		must(t, os.WriteFile(path, content, 0o600))
		_, err := storedstate.Open(t.Context(), path, storedstate.Options{Scratch: scratch})
		if name == "whole.gz" {
			must(t, err)
		} else if left, _ := os.ReadDir(scratch); !storedstate.IsCorrupt(err) || len(left) > 0 {
			t.Errorf("%s: error %v, left %v", name, err, left)
		}
	}
	for _, path := range []string{t.TempDir(), filepath.Join(dir, "missing"), os.DevNull} {
		_, err := storedstate.Open(t.Context(), path, storedstate.Options{Scratch: t.TempDir()})
		if err == nil || storedstate.IsCorrupt(err) {
			t.Errorf("%s: error %v", path, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = storedstate.Open(ctx, filepath.Join(dir, "whole.gz"), storedstate.Options{Scratch: t.TempDir()})
	if !errors.Is(err, context.Canceled) || storedstate.IsCorrupt(err) {
		t.Errorf("cancelled: error %v", err)
	}
}

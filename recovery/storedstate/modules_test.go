package storedstate

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/internal/layout"
	"github.com/lockstep-raft/lockstep/testdata"
)

func inTempDir() (string, error) { return os.MkdirTemp("", "") }

func TestOtherModules(t *testing.T) {
	first, _, err := testdata.Canister("kv")
	archivetest.Must(t, err)
	second := append(slices.Clone(first), "\x00\x02\x01x"...) // an empty custom section
	invalid := append(slices.Clone(first), 0xff)

	upgrade := func(module []byte) []fsm.Message {
		return []fsm.Message{{Kind: fsm.KindUpgrade, Canister: "kv", Module: module}}
	}
	remove := []fsm.Message{{Kind: fsm.KindStop, Canister: "kv"}, {Kind: fsm.KindDelete, Canister: "kv"}}

	for _, c := range []struct {
		name string
		// later follows the installation of first, and the checkpoint if there is one.
		later          []fsm.Message
		hasCheckpoint  bool
		expected, want []byte
		// needsReplay is set if the log alone suggests another module.
		needsReplay bool
	}{
		{name: "the same in the log", expected: first},
		{name: "the same in a checkpoint", hasCheckpoint: true, expected: first},
		{name: "another in the log", expected: second, want: first, needsReplay: true},
		{name: "another in a checkpoint", hasCheckpoint: true, expected: second, want: first},
		{name: "an upgrade to it", hasCheckpoint: true, later: upgrade(second), expected: second},
		{name: "an upgrade from it", hasCheckpoint: true, later: upgrade(second), expected: first, want: second,
			needsReplay: true},
		{name: "a failed upgrade to it", later: upgrade(invalid), expected: invalid, want: first},
		{name: "a failed upgrade from it", later: upgrade(invalid), expected: first, needsReplay: true},
		{name: "a deleted canister", hasCheckpoint: true, later: remove, expected: second},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir, cluster := t.TempDir(), archivetest.New(t, 1)
			if c.hasCheckpoint {
				addCheckpoint(t, dir, cluster)
			}
			for _, m := range c.later {
				cluster.Round(m)
			}
			cluster.Round()
			archivetest.WriteLog(t, dir, cluster.Log)

			expected := Expected{"kv": sha256.Sum256(c.expected), "absent": {}}
			others, err := OtherModules(t.Context(), dir, expected, inTempDir)
			if got := others["kv"]; err != nil || !bytes.Equal(got, c.want) || len(others) > 1 {
				t.Errorf("got a module of %d bytes, want %d: %v", len(got), len(c.want), err)
			}

			// A replay costs a compilation and a copy of the state. Only it needs a temporary directory.
			t.Setenv("TMPDIR", filepath.Join(dir, layout.LogFile))
			if _, err := OtherModules(t.Context(), dir, expected, inTempDir); (err != nil) != c.needsReplay {
				t.Errorf("without a temporary directory: %v", err)
			}
		})
	}
}

// addCheckpoint gives a replica's folder a checkpoint of the cluster's present state.
func addCheckpoint(t *testing.T, dir string, c *archivetest.Cluster) {
	path, err := Unpack(bytes.NewReader(c.Backup()), "backup", t.TempDir())
	archivetest.Must(t, err)
	archivetest.Must(t, os.CopyFS(filepath.Join(dir, layout.CheckpointsDir, filepath.Base(path)), os.DirFS(path)))
}

func TestOtherModulesLeavesUnusableFoldersToTheStart(t *testing.T) {
	corrupt := t.TempDir()
	archivetest.Must(t, os.WriteFile(filepath.Join(corrupt, layout.LogFile), []byte("no log"), 0o600))
	for _, dir := range []string{t.TempDir(), filepath.Join(t.TempDir(), "new"), corrupt} {
		if others, err := OtherModules(t.Context(), dir, Expected{"kv": {}}, inTempDir); len(others) > 0 || err != nil {
			t.Errorf("%s: got %d modules, %v", dir, len(others), err)
		}
	}
}

package datadir

import (
	"os"
	"testing"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// A hint is never synced, so any bytes may be in the file. Only valid ones may count: a wrong hint is a false alarm.
func TestCommitHint(t *testing.T) {
	d, err := Open(t.TempDir(), Meta{Format: Format, Cluster: "c", Node: "n1"})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	h, err := d.OpenCommitHint()
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	want := raftguard.Position{Index: 0x0102, Term: 3}
	h.Store(want)
	stored, err := os.ReadFile(d.File(CommitFile))
	const fields = "LSC1\x00\x00\x00\x00\x00\x00\x01\x02\x00\x00\x00\x00\x00\x00\x00\x03"
	if err != nil || h.Load() != want || string(stored[:len(fields)]) != fields {
		t.Fatalf("loaded %v from %q: %v", h.Load(), stored, err)
	}
	for i := range stored {
		flipped := append([]byte(nil), stored...)
		flipped[i] ^= 1
		for _, content := range [][]byte{flipped, stored[:i]} {
			if err := os.WriteFile(d.File(CommitFile), content, 0o644); err != nil {
				t.Fatal(err)
			}
			if got := h.Load(); got != (raftguard.Position{}) {
				t.Errorf("loaded %v from %q", got, content)
			}
		}
	}
}

func TestCommitHintSurvivesARestart(t *testing.T) {
	d := &Dir{Path: t.TempDir()}
	stored := raftguard.Position{Index: 9, Term: 2}
	for start, want := range []raftguard.Position{{}, stored} {
		h, err := d.OpenCommitHint()
		if err != nil {
			t.Fatal(err)
		}
		if got := h.Load(); got != want {
			t.Errorf("start %d loaded %v, want %v", start+1, got, want)
		}

		h.Store(stored)
		if err := h.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

package layout

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestParseCheckpoint(t *testing.T) {
	for name, want := range map[string]Checkpoint{
		"checkpoint-604-3-1":                  {Index: 604, Term: 3, Sequence: 1},
		"checkpoint-18446744073709551615-1-0": {Index: 1<<64 - 1, Term: 1},
		"checkpoint-18446744073709551616-1-0": {},
		"checkpoint-0604-3-1":                 {},
		"checkpoint-604-3":                    {},
		"checkpoint-604-3-1.copy":             {},
		"checkpoint-+604-3-1":                 {},
		"tmp-checkpoint-604-3-1":              {},
		"snapshot-604-3-1":                    {},
		"":                                    {},
	} {
		valid := want != Checkpoint{}
		if got, ok := ParseCheckpoint(name); got != want || ok != valid {
			t.Errorf("ParseCheckpoint(%q) = %v, %v", name, got, ok)
		}
		if got, ok := ParseQuarantined("damaged-" + name); got != want || ok != valid {
			t.Errorf("ParseQuarantined(%q) = %v, %v", "damaged-"+name, got, ok)
		}
		if _, ok := ParseQuarantined(name); ok {
			t.Errorf("ParseQuarantined accepts %q", name)
		}
	}
}

// tree returns a new directory with the given empty files.
func tree(t *testing.T, files ...string) string {
	dir := t.TempDir()
	for _, name := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestCheckpointsAreInNumericOrder(t *testing.T) {
	dir := tree(t, "checkpoint-10-2-10/manifest", "checkpoint-10-2-9/manifest", "checkpoint-9-2-0/manifest",
		"checkpoint-11-2-0", "tmp-checkpoint-12-2-0/manifest", "damaged-checkpoint-8-1-0/manifest")
	valid, quarantined, err := Checkpoints(dir)
	if err != nil || !slices.Equal(valid, []Checkpoint{{9, 2, 0}, {10, 2, 9}, {10, 2, 10}}) ||
		!slices.Equal(quarantined, []Checkpoint{{8, 1, 0}}) {
		t.Errorf("valid %v, quarantined %v, error %v", valid, quarantined, err)
	}
	if valid, _, err := Checkpoints(filepath.Join(dir, "missing")); valid != nil || err != nil {
		t.Errorf("a missing directory: %v, %v", valid, err)
	}
}

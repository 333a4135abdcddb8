package story

import (
	"slices"
	"testing"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// A restore has replaced round 2, and the process that wrote round 4 was killed meanwhile.
func TestHistoriesFollowTheRoots(t *testing.T) {
	dir := t.TempDir()
	add := func(w *RoundWriter, number uint64, before, after byte) {
		w.Add(Round{Head{Number: number, Before: pagetrie.Hash{before}, After: pagetrie.Hash{after}}, []byte{after}})
	}
	early, late := NewRoundWriter(dir), NewRoundWriter(dir)
	add(early, 1, '0', 'a')
	add(early, 2, 'a', 'b')
	add(late, 2, 'a', 'B')
	add(late, 3, 'B', 'C')
	add(late, 4, 'C', 'D')
	if info, err := late.file.Stat(); err != nil || late.file.Truncate(info.Size()-1) != nil {
		t.Fatal("cannot cut the file")
	}

	for last, want := range map[uint64][]string{2: {"aB", "ab"}, 3: {"aBC"}, 4: nil} {
		var got []string
		for _, history := range RoundHistories(dir, 0, last) {
			text := ""
			for _, r := range history {
				text += string(r.Data)
			}
			got = append(got, text)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("up to round %d: got %q, want %q", last, got, want)
		}
	}
}

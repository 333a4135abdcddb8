package snapshot

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/layout"
)

// listed returns the indexes of the store's checkpoints, oldest first, with a ? after each optional one.
func listed(t *testing.T, s *Store) string {
	t.Helper()
	metas, err := s.List()
	if err != nil {
		t.Fatal(err)
	}
	text := ""
	for _, meta := range metas {
		text = fmt.Sprint(meta.Index, map[bool]string{true: "?"}[s.IsOptional(meta.ID)], " ", text)
	}
	return strings.TrimSpace(text)
}

// Each step writes a checkpoint of that index, which ? makes optional, or opens the store again.
func TestRetentionOfOptionalCheckpoints(t *testing.T) {
	for steps, want := range map[string]string{
		"1 2 3? 4? 5?":      "1 2 5?",
		"1 2 3? restart 4?": "1 2 4?",
		"1 2 3? restart 4":  "2 4",
		"1? 2? 3?":          "2? 3?",
		"1? 2? 3":           "2? 3",
		"1 2? 3?":           "1 3?",
		"1 2 2?":            "1 2",
		"1 2 3? 3":          "2 3",
		"1 2 3? 3?":         "1 2 3?",
	} {
		dir := t.TempDir()
		s := openTestStore(t, Config{Dir: dir})
		for step := range strings.FieldsSeq(steps) {
			if step == "restart" {
				s = openTestStore(t, Config{Dir: dir})
				continue
			}
			st := smallModel().state()
			step, st.Optional = strings.CutSuffix(step, "?")
			index, _ := strconv.ParseUint(step, 10, 64)
			writeState(t, s, 10+index, st)
		}

		marks, _ := filepath.Glob(filepath.Join(dir, layout.OptionalPrefix+"*"))
		got := strings.ReplaceAll(" "+listed(t, s), " 1", " ")[1:]
		if got != want || len(marks) != strings.Count(want, "?") {
			t.Errorf("%s leaves %s and the marks %q, want %s", steps, got, marks, want)
		}
	}
}

// The name of the mark is a stored format.
func TestStoredMarkOpens(t *testing.T) {
	mem := newMemFS()
	s, id, _ := storeDueForMerge(t, mem)
	n, _ := layout.ParseCheckpoint(id)
	f, err := mem.Create(join(s.config.Dir, fmt.Sprintf("optional-%d-%d", n.Index, n.Term)))
	if err != nil {
		t.Fatal(err)
	}
	f.Close()

	s = openTestStore(t, s.config)
	if r, err := s.Merge(); err != nil || r.ID == "" || !s.IsOptional(r.ID) {
		t.Errorf("the merge gives %+v, %v, and leaves %s", r, err, listed(t, s))
	}
}

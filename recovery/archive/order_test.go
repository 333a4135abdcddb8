package archive_test

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

// copied is a history that some writer has left in a mirror.
type copied struct {
	number, first, last int
	// fork is the first round that differs from the other histories', or 0.
	fork int
	// delay is added to the writer's clock and the leader's, in rounds, from the first round or the fork on.
	delay                  int
	isAbandoned, lacksBase bool
}

func (h copied) writeTo(t *testing.T, mirror string) {
	c := archivetest.New(t, 1)
	c.RunTo(cmp.Or(h.fork, h.first) - 1)
	if h.fork > 0 {
		c.Now = c.Now.Add(time.Duration(h.delay) * time.Minute)
		c.Round()
	}

	w := archivetest.OpenWriter(t, t.TempDir())
	c.RunTo(h.first)
	must(t, w.Begin(c.Mark()))
	if !h.lacksBase {
		c.AddBase(w)
	}
	c.Archive(w, h.last)
	if h.fork == 0 {
		c.Now = c.Now.Add(time.Duration(h.delay) * time.Minute)
		c.Archive(w, h.last)
	}
	if h.isAbandoned {
		must(t, w.Abandon())
	}

	folder, _ := w.History()
	must(t, os.Rename(folder, filepath.Join(mirror, fmt.Sprintf("%04d%s", h.number, filepath.Base(folder)[4:]))))
}

func spansOf(t *testing.T, dir string) (spans, warnings string) {
	a, err := archive.Read(t.Context(), dir)
	must(t, err)
	defer a.Close()
	for _, s := range a.Spans {
		spans += fmt.Sprintf("%d-%d ", s.Bases[0].Round, s.Last.Round)
	}
	if a.IsUnordered {
		spans = "unordered"
	}
	return strings.TrimSpace(spans), strings.Join(a.Gaps, "\n")
}

func TestOrderOfHistories(t *testing.T) {
	for name, tc := range map[string]struct {
		histories []copied
		// pruned is what is left after everything has expired. If that is want, nothing may be deleted.
		want, warning, pruned string
	}{
		"a replaced writer": {
			histories: []copied{{number: 1, first: 3, last: 5}, {number: 2, first: 7, last: 9},
				{number: 1, first: 12, last: 14}},
			want: "3-5 7-9 12-14", warning: "gap between rounds 9 and 12", pruned: "12-14"},
		"a replaced writer whose first history has expired": {
			histories: []copied{{number: 2, first: 7, last: 9}, {number: 1, first: 12, last: 14}},
			want:      "7-9 12-14", warning: "gap", pruned: "12-14"},
		"two writers at once": {
			histories: []copied{{number: 1, first: 3, last: 14}, {number: 1, first: 6, last: 9}},
			want:      "6-9 3-14", pruned: "3-14"},
		"an abandoned history with higher rounds": {
			histories: []copied{{number: 3, first: 12, last: 14, isAbandoned: true},
				{number: 1, first: 5, last: 7, fork: 5, delay: 20}},
			want: "12-14 5-7", warning: "went back", pruned: "5-7"},
		"an abandoned history whose successor ends earlier": {
			histories: []copied{{number: 1, first: 12, last: 14, isAbandoned: true}, {number: 2, first: 5, last: 7, fork: 5}},
			want:      "unordered", warning: "cannot be ordered", pruned: "unordered"},
		"the same in a mirror": {
			histories: []copied{{number: 1, first: 3, last: 4}, {number: 1, first: 12, last: 14, isAbandoned: true},
				{number: 2, first: 5, last: 7, fork: 5}},
			want: "unordered", warning: "cannot be ordered", pruned: "unordered"},
		"the same without the direct successor": {
			histories: []copied{{number: 1, first: 12, last: 14, isAbandoned: true}, {number: 3, first: 8, last: 9, fork: 5}},
			want:      "unordered", warning: "cannot be ordered", pruned: "unordered"},
		"the same before a history without a base": {
			histories: []copied{{number: 1, first: 12, last: 14, isAbandoned: true}, {number: 3, first: 8, last: 9, fork: 5},
				{number: 4, first: 20, last: 21, fork: 5, lacksBase: true}},
			want: "unordered", warning: "cannot be ordered", pruned: "unordered"},
		"an abandoned history between two of its successors": {
			histories: []copied{{number: 1, first: 12, last: 14, isAbandoned: true}, {number: 2, first: 5, last: 7, fork: 5},
				{number: 3, first: 20, last: 21, fork: 5}},
			want: "unordered", warning: "cannot be ordered", pruned: "unordered"},
		"an abandoned history of a later writer": {
			histories: []copied{{number: 2, first: 3, last: 4}, {number: 1, first: 12, last: 14, isAbandoned: true},
				{number: 2, first: 5, last: 7, fork: 5, delay: 20}},
			want: "3-4 12-14 5-7", warning: "went back", pruned: "5-7"},
		"an abandoned history that went on after its successor": {
			histories: []copied{{number: 1, first: 3, last: 14, isAbandoned: true}, {number: 2, first: 5, last: 7, fork: 5}},
			want:      "unordered", warning: "cannot be ordered", pruned: "unordered"},
		"a clock that went back during a gap": {
			histories: []copied{{number: 1, first: 3, last: 5, delay: 60}, {number: 2, first: 7, last: 9}},
			want:      "3-5 7-9", warning: "a clock was set back", pruned: "3-5 7-9"},
		"a clock that was far ahead": {
			histories: []copied{{number: 1, first: 3, last: 5, delay: 1e5}, {number: 2, first: 7, last: 9}},
			want:      "3-5 7-9", warning: "a clock was set back", pruned: "7-9"},
		"a second writer without the first one's gap": {
			histories: []copied{{number: 1, first: 4, last: 5}, {number: 2, first: 7, last: 9},
				{number: 1, first: 3, last: 14}},
			want: "4-5 7-9 3-14", pruned: "3-14"},
		"a loss that no writer has seen": {
			histories: []copied{{number: 1, first: 3, last: 9}, {number: 1, first: 7, last: 14, fork: 5, delay: 20}},
			want:      "unordered", warning: "cannot be ordered", pruned: "unordered"},
		"the same without an overlap": {
			histories: []copied{{number: 3, first: 12, last: 14}, {number: 1, first: 5, last: 7, fork: 5, delay: 20}},
			want:      "unordered", warning: "cannot be ordered", pruned: "unordered"},
	} {
		t.Run(name, func(t *testing.T) {
			mirror := t.TempDir()
			for _, h := range tc.histories {
				h.writeTo(t, mirror)
			}
			got, warnings := spansOf(t, mirror)
			if got != tc.want || !strings.Contains(warnings, tc.warning) || (tc.warning == "" && warnings != "") {
				t.Errorf("got %q with the warnings %q", got, warnings)
			}

			files := fsutil.Glob(mirror, "*", "*")
			err := archivetest.OpenWriter(t, mirror).Prune(archivetest.At(1000), time.Hour)
			isKept := slices.Equal(files, fsutil.Glob(mirror, "*", "*"))
			if got, _ := spansOf(t, mirror); got != tc.pruned || isKept != (got == tc.want) || isKept != (err != nil) {
				t.Errorf("after pruning: %q, %v", got, err)
			}
		})
	}
}

func TestUnreadableHistoriesAreNamed(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"0002-20260102T150000Z", "0000-20260102T150000Z"} { // the second is of another writer
		newest := filepath.Join(f.dir, name)
		must(t, os.Symlink("unmounted", newest))
		f.expect("2-12, end lost")

		must(t, errors.Join(os.Remove(newest), os.Mkdir(newest, 0o700)))
		if _, warnings := spansOf(t, f.dir); !strings.Contains(warnings, newest+" has no rounds") {
			t.Errorf("the warnings are %q", warnings)
		}
		must(t, os.Remove(newest))
	}
}

// The history of another cluster shows that the consecutive numbers are of two writers.
func TestPruneSeesTheNumbersOfAllClusters(t *testing.T) {
	mirror := t.TempDir()
	w := archivetest.OpenWriter(t, mirror)
	archivetest.New(t, 2).Begin(w)
	copied{number: 2, first: 12, last: 14}.writeTo(t, mirror)
	copied{number: 1, first: 5, last: 7, fork: 5, delay: 2000}.writeTo(t, mirror)

	if err := w.Prune(archivetest.At(1000), time.Hour); err == nil || len(fsutil.Glob(mirror, "0*")) != 3 {
		t.Errorf("got %v, and %v", err, fsutil.Glob(mirror, "0*"))
	}
}

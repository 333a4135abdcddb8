package archive_test

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

// prune keeps every moment since the time of a round.
func (f *fixture) prune(since float64) error {
	return f.w.Prune(archivetest.At(since).Add(time.Hour), time.Hour)
}

func TestPruneKeepsTheBaseBeforeTheLimit(t *testing.T) {
	f := newFixture(t)
	for _, step := range []struct {
		since float64
		want  string
	}{{1, "2-12"}, {5.9, "2-12"}, {6, "6-12"}, {9.9, "6-12"}, {1000, "10-12"}} {
		must(t, f.prune(step.since))
		f.expect(step.want)
	}

	if files := fsutil.Glob(f.dir, "*", "*"); len(files) != 2 {
		t.Errorf("want one base and one segment, got %v", files)
	}
	f.Archive(f.w, 13)
	f.expect("10-13")
}

func TestPruneReliesOnNoCorruptBase(t *testing.T) {
	f := newFixture(t)
	f.flip(f.bases[2], 5000)
	if err := f.prune(1000); !errors.Is(err, archive.ErrCorrupt) {
		t.Errorf("got %v", err)
	}
	f.expect("6-12")
}

func TestPruneKeepsTheLastStateOfAnotherCluster(t *testing.T) {
	f := newFixture(t)
	wiped := archivetest.New(t, 2)
	wiped.Now = f.Now
	wiped.Begin(f.w)
	must(t, f.prune(1000))
	f.expect("10-12, 2-2")
}

func TestPruneKeepsAHistoryUntilTheNextIsOld(t *testing.T) {
	f := newFixture(t)
	f.RunTo(20)
	f.Begin(f.w)
	must(t, f.prune(19))
	f.expect("10-12, 20-20")
	must(t, f.prune(20))
	f.expect("20-20")
}

// Restores go by the leader's stamps, so a writer whose clock was behind must not expire them.
func TestPruneNeedsBothClocks(t *testing.T) {
	f := newFixture(t)
	f.Now = f.Now.Add(-time.Hour)
	f.Skew = time.Hour
	f.RunTo(20)
	f.AddBase(f.w)
	f.Archive(f.w, 21)
	must(t, f.prune(15))
	f.expect("10-21")
}

// A dangling link must not pass for a file that has expired.
func TestDanglingLinkIsAnError(t *testing.T) {
	f := newFixture(t)
	must(t, errors.Join(os.Remove(f.segments[1]), os.Symlink("gone", f.segments[1])))
	if _, err := archive.Read(t.Context(), f.dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

package storedstate

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/dev/archivetest"
	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/recovery/moment"
)

func openAt(t *testing.T, source string, round uint64) (*State, error) {
	return Open(t.Context(), source, Options{Scratch: t.TempDir(), To: moment.Moment{Round: round}})
}

func TestArchiveRestoresEveryRound(t *testing.T) {
	dir, c := t.TempDir(), archivetest.New(t, 1)
	w := archivetest.OpenWriter(t, dir)
	c.Begin(w)
	c.RunTo(5)
	base := c.AddBase(w)
	c.Archive(w, 8)

	for round := uint64(2); round <= 8; round++ {
		s, err := openAt(t, dir, round)
		archivetest.Must(t, err)
		if s.Root != c.Roots(fsm.RoundNumber(round), 1)[0].Root || !s.Position.IsVerified || s.Notes != nil {
			t.Errorf("round %d: %+v, %+v", round, s, s.Position)
		}
		if s.Voters != 5 || !s.Archived.Equal(c.Now) || !s.Position.Time.Equal(archivetest.At(float64(round))) {
			t.Errorf("round %d: %+v, %+v", round, s, s.Position)
		}
		leftOut := fmt.Sprint(s.Position.LeftOut)
		if strings.HasSuffix(leftOut, fmt.Sprintf(`kv.put("k=%d")`, round+1)) != (round < 8) {
			t.Errorf("round %d leaves out %s", round, leftOut)
		}
	}

	archivetest.Must(t, os.Truncate(base, 5000))
	if s, err := openAt(t, dir, 0); err != nil || !s.Corrupt || s.LogRounds != 6 {
		t.Errorf("with a corrupt base: %+v, %v", s, err)
	}
}

// Both files are valid backups, but not of the round in their name.
func TestArchiveSkipsAMisplacedBase(t *testing.T) {
	dir, c := t.TempDir(), archivetest.New(t, 1)
	w := archivetest.OpenWriter(t, dir)
	c.Begin(w)
	c.RunTo(4)
	overwritten := c.AddBase(w)
	c.RunTo(7)
	renamed := c.AddBase(w)
	archivetest.Must(t, os.WriteFile(overwritten, c.Backup(), 0o600))
	archivetest.Must(t, os.Rename(renamed, strings.Replace(renamed, "000000000007-", "000000000005-", 1)))

	if s, err := openAt(t, dir, 6); err != nil || s.LogRounds != 4 || len(s.Notes) != 2 || !s.Corrupt {
		t.Errorf("got %+v, %v", s, err)
	}
}

func TestClosedPlayerLeavesNoState(t *testing.T) {
	dir, scratch := t.TempDir(), t.TempDir()
	archivetest.New(t, 1).Begin(archivetest.OpenWriter(t, dir))
	past, err := OpenPast(t.Context(), dir, Options{Scratch: scratch})
	archivetest.Must(t, err)
	defer past.Close()

	p, err := past.Runner.OpenAt(t.Context(), past.Timelines[0], 2)
	archivetest.Must(t, err)
	archivetest.Must(t, p.Close())
	archivetest.Must(t, filepath.WalkDir(scratch, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			t.Errorf("%s is left", path)
		}
		return err
	}))
}

func TestArchiveWithAnotherRoot(t *testing.T) {
	dir, c := t.TempDir(), archivetest.New(t, 1)
	w := archivetest.OpenWriter(t, dir)
	c.Begin(w)
	c.RunTo(5)
	c.AttestsNothing = true
	c.RunTo(7)
	mark := c.Mark()
	mark.Root[0]++
	archivetest.Must(t, c.Append(w, mark))

	if _, err := openAt(t, dir, 0); !IsCorrupt(err) || !strings.Contains(err.Error(), "last round that agrees is 4") {
		t.Errorf("got %v", err)
	}
	if s, err := openAt(t, dir, 6); err != nil || s.Position.IsVerified {
		t.Errorf("a round without a recorded root: %+v, %v", s, err)
	}
}

func TestDivergedBackupDoesNotVerifyItself(t *testing.T) {
	dir, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	c, diverged := archivetest.New(t, 1), archivetest.New(t, 1)
	diverged.Round()
	archivetest.Must(t, os.WriteFile(backup, diverged.Backup(), 0o600))
	c.RunTo(3)
	c.AttestsNothing = true
	c.RunTo(4)
	archivetest.WriteLog(t, dir, c.Log)

	found, err := Find(t.Context(), dir, Options{Scratch: t.TempDir(), To: moment.Moment{Round: 3}, Backup: backup})
	if err != nil || found.Position.IsVerified {
		t.Errorf("got %+v, %v", found.Position, err)
	}
}

// Only the next round attests the root of the restored one.
func TestFolderWithAnotherRoot(t *testing.T) {
	dir, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup")
	c, diverged := archivetest.New(t, 1), archivetest.New(t, 1)
	archivetest.Must(t, os.WriteFile(backup, c.Backup(), 0o600))
	c.RunTo(3)
	diverged.Round()
	diverged.RunTo(4)
	archivetest.WriteLog(t, dir, append(c.Log, diverged.Log[3]))

	for _, to := range []moment.Moment{{Round: 3}, {Time: archivetest.At(3.5)}} {
		found, err := Find(t.Context(), dir, Options{Scratch: t.TempDir(), To: to})
		if err != nil || found.Differs != 3 || found.Position.IsVerified || len(found.Notes) != 1 {
			t.Errorf("%v from the folder alone: %+v, %v", to, found, err)
		}
		if _, err := Find(t.Context(), dir, Options{Scratch: t.TempDir(), To: to, Backup: backup}); !IsCorrupt(err) {
			t.Errorf("%v with a backup: %v", to, err)
		}
	}
}

func TestARestoreKeepsOneCopyOfTheState(t *testing.T) {
	dir, scratch, c := t.TempDir(), t.TempDir(), archivetest.New(t, 1)
	w := archivetest.OpenWriter(t, dir)
	c.Begin(w)
	c.Archive(w, 4)

	_, err := Find(t.Context(), dir, Options{Scratch: scratch})
	if copies := fsutil.Glob(scratch, "*", "checkpoint-*"); err != nil || len(copies) != 1 {
		t.Errorf("got %v, %v", copies, err)
	}
}

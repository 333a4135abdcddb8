package timeline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// OpenStart describes the checkpoint in a folder. name is how messages refer to it.
func OpenStart(name, checkpoint string) (*Start, error) {
	c, err := replicadir.ReadManifest(checkpoint)
	if err != nil {
		return nil, err
	}
	return &Start{Name: name, Round: c.Round, Index: c.Index, Root: c.Root, Checkpoint: checkpoint}, nil
}

// Contents reads the state table of an unpacked state.
func (s *Start) Contents() (*fsm.Contents, error) {
	c, err := snapshot.OpenDirLazily(s.Checkpoint)
	if err != nil {
		return nil, err
	}
	defer c.Close() // it was only read
	return fsm.ReadContents(c)
}

// OfFolder returns the timeline of a replica, which is valid while its folder is open. It includes the rounds that may
// not have been committed. backup is a further state from which the log must continue, or nil.
func OfFolder(folder *replicadir.Folder, backup *Start) (*Timeline, error) {
	starts := StartsOf(folder)
	if backup != nil {
		if last, err := folder.Log.LastIndex(); err == nil && backup.Index > max(last, starts[len(starts)-1].Index) {
			return nil, fmt.Errorf("%s is newer than the log of %s: leave out --from, or restore that backup itself",
				backup.Name, folder.Path)
		}
		starts = append(starts, backup)
	}

	t, log := ofLog(folder, starts)
	isStuck := t.Unread != nil && t.First == t.Last
	if backup != nil && (isStuck || !slices.Contains(t.starts, backup)) {
		return nil, fmt.Errorf("the log of %s does not reach back to %s, which is of round %d: name a newer backup",
			folder.Path, backup.Name, backup.Round)
	}
	return t, t.setTimes(log)
}

// StartsOf returns the empty state, and a replica's checkpoints, oldest first.
func StartsOf(folder *replicadir.Folder) []*Start {
	starts := []*Start{{Name: FromEmpty}}
	for _, path := range folder.Checkpoints {
		if s, err := OpenStart(path, path); err == nil { // the log may make up for a corrupt one
			starts = append(starts, s)
		}
	}
	return starts
}

// ofLog returns the timeline that begins at the oldest of the states from which the log reaches the newest.
func ofLog(folder *replicadir.Folder, starts []*Start) (*Timeline, *replicaLog) {
	slices.SortStableFunc(starts, func(a, b *Start) int { return cmp.Compare(a.Index, b.Index) })
	log := scanLog(folder.Log, starts[0])
	for log.reached < starts[len(starts)-1].Index {
		starts = slices.DeleteFunc(starts, func(s *Start) bool { return s.Index <= log.reached })
		log = scanLog(folder.Log, starts[0])
	}
	return &Timeline{Name: folder.Path, First: log.first, Last: log.first + uint64(len(log.rounds)), Unread: log.unread,
		starts: starts, records: log.records}, log
}

func (t *Timeline) setTimes(log *replicaLog) error {
	if t.First > 0 {
		contents, err := t.starts[0].Contents()
		if err != nil {
			return err
		}
		t.began = time.Unix(0, contents.Time)
	} else if len(log.rounds) > 0 {
		t.began = time.Unix(0, log.rounds[0].stamp)
	}

	t.ended = t.began
	if n := len(log.rounds); n > 0 {
		t.ended = time.Unix(0, log.rounds[n-1].stamp)
	}
	return nil
}

// ErrStart reports a starting state from which the log cannot be replayed.
var ErrStart = errors.New("the log cannot be replayed from there")

// Salvaged is the readable part of a stopped replica, around one round.
type Salvaged struct {
	*Timeline
	Round uint64
	// Lost describes the part of the log that a newer state would need, or is "".
	Lost string
	// IsPartial is set if a corrupt log may hide later rounds, and the roots that they attest.
	IsPartial bool
	// Closer closes the replica's folder.
	io.Closer
}

// Salvage is like OfFolder for a replica whose files may be corrupt anywhere. It fails unless they reach round to. If
// that is 0, it takes the newest round that they reach.
func Salvage(path string, to uint64) (_ *Salvaged, err error) {
	folder, corruption, err := replicadir.Salvage(path)
	if err != nil {
		return nil, err
	}
	first, last, err := replicadir.Ends(folder.Log)

	// Without the later checkpoints, the timeline can end at a corrupt entry before them.
	all := StartsOf(folder)
	t, log := ofLog(folder, slices.DeleteFunc(slices.Clone(all), func(s *Start) bool { return to > 0 && s.Round > to }))
	_ = t.setTimes(log) // a rescue can do without

	s := &Salvaged{Timeline: t, Round: cmp.Or(to, t.Last), Closer: folder}
	s.IsPartial = corruption != nil || t.Last < all[len(all)-1].Round
	newest := t.starts[len(t.starts)-1]
	hasGap, isUnreadable := first > newest.Index+1, corruption != nil && last == 0
	switch {
	case isUnreadable:
		s.Lost = fmt.Sprint("what followed in the log: ", corruption)
	case hasGap:
		s.Lost = fmt.Sprintf("log entries %d to %d are missing, so the later ones cannot be used", newest.Index+1, first-1)
	case t.Unread != nil:
		s.Lost = fmt.Sprintf("log entries %d to %d: %v", t.Unread.Index, last, NewEntryError(t.Unread.Index, t.Unread.Err))
	case corruption != nil && to == 0:
		s.Lost = fmt.Sprintf("log entries after %d, if there were any: %v", log.reached, corruption)
	}

	switch {
	case err != nil:
	case isUnreadable && to > 0:
		err = corruption
	case isUnreadable && t.Last == 0:
		err = fmt.Errorf("%w, and there is no valid checkpoint", corruption)
	case to > t.Last && hasGap:
		err = fmt.Errorf("round %d is no longer kept%s", to, oldestKept(all, first))
	case to > t.Last:
		err = fmt.Errorf("round %d was not reached: %s", to, cmp.Or(s.Lost, fmt.Sprint("the log ends with round ", t.Last)))
	case to > 0:
		s.Lost = ""
	case t.Last == 0 && hasGap:
		err = fmt.Errorf("%w: it begins at entry %d, and no checkpoint in %s can be read", ErrStart, first, path)
	case t.Last == 0:
		err = fmt.Errorf("%w: %s holds no round", ErrStart, path)
	}
	if err != nil {
		return nil, errors.Join(err, folder.Close())
	}
	return s, nil
}

// oldestKept returns the end of an error's text, with the oldest state that a log from index first continues, or "".
func oldestKept(starts []*Start, first uint64) string {
	i := slices.IndexFunc(starts, func(s *Start) bool { return first <= s.Index+1 })
	if i < 0 {
		return ""
	}
	return fmt.Sprintf(": the log continues from round %d. With an older backup, "+
		"cluster import --from may reach further", starts[i].Round)
}

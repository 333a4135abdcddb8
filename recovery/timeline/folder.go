package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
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
	for {
		i := slices.IndexFunc(starts, func(s *Start) bool { return !log.leadsTo(s) })
		if i < 0 {
			break
		}
		starts = starts[i:]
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

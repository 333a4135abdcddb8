package timeline

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/replay"
	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/recovery/archive"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// OpenStart describes the checkpoint in a folder. name is how messages refer to it.
func OpenStart(name, checkpoint string) (*Start, error) {
	c, err := snapshot.OpenDir(checkpoint)
	if err != nil {
		return nil, err
	}
	return &Start{Name: name, Round: c.Round, Index: c.Index, Root: c.Root, Checkpoint: checkpoint}, c.Close()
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
func OfFolder(folder *replay.Folder, backup *Start) (*Timeline, error) {
	starts := []*Start{{Name: replay.FromEmpty}}
	for _, path := range folder.Checkpoints {
		if s, err := OpenStart(path, path); err == nil { // the log may make up for a corrupt one
			starts = append(starts, s)
		}
	}
	if backup != nil {
		if last, err := folder.Log.LastIndex(); err == nil && backup.Index > max(last, starts[len(starts)-1].Index) {
			return nil, fmt.Errorf("%s is newer than the log of %s: leave out --from, or restore that backup itself",
				backup.Name, folder.Path)
		}
		starts = append(starts, backup)
	}
	slices.SortStableFunc(starts, func(a, b *Start) int { return cmp.Compare(a.Index, b.Index) })

	// Begin at the oldest state from which the log reaches the newest one.
	var log *replicaLog
	for {
		if log = scanLog(folder.Log, starts[0]); log.reached >= starts[len(starts)-1].Index {
			break
		}
		starts = slices.DeleteFunc(starts, func(s *Start) bool { return s.Index <= log.reached })
	}
	if backup != nil && (!slices.Contains(starts, backup) || log.unread != nil && len(log.rounds) == 0) {
		return nil, fmt.Errorf("the log of %s does not reach back to %s, which is of round %d: name a newer backup",
			folder.Path, backup.Name, backup.Round)
	}

	t := &Timeline{Name: folder.Path, First: log.first, Last: log.first + uint64(len(log.rounds)), Unread: log.unread,
		starts: starts, records: log.records}
	return t, t.setTimes(log)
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

// replicaLog numbers the rounds that follow a state in a Raft log.
type replicaLog struct {
	log    replay.Log
	first  uint64 // the state's round
	rounds []loggedRound
	// reached is the last index that could be read. unread is the error for the next one, or nil at the log's end.
	reached uint64
	unread  error
}

type loggedRound struct {
	index uint64
	stamp int64
}

func scanLog(log replay.Log, from *Start) *replicaLog {
	l := &replicaLog{log: log, first: from.Round, reached: from.Index}
	last, err := log.LastIndex()
	for err == nil && l.reached < last {
		err = l.scanNext()
	}
	if err != nil {
		l.unread = &replay.EntryError{Index: l.reached + 1, Err: err}
	}
	return l
}

func (l *replicaLog) scanNext() error {
	var entry raft.Log
	if err := l.log.GetLog(l.reached+1, &entry); err != nil {
		return err
	}
	if entry.Type == raft.LogCommand {
		round, err := fsm.DecodeRound(entry.Data)
		if err != nil {
			return err
		}
		l.rounds = append(l.rounds, loggedRound{index: l.reached + 1, stamp: round.Time})
	}
	l.reached++
	return nil
}

func (l *replicaLog) records(from uint64) iter.Seq2[archive.Record, error] {
	return func(yield func(archive.Record, error) bool) {
		for round := max(from, l.first+1); round <= l.first+uint64(len(l.rounds)); round++ {
			at := l.rounds[round-l.first-1]
			var entry raft.Log
			err := l.log.GetLog(at.index, &entry)
			if !yield(archive.Record{Round: round, Index: at.index, Stamp: at.stamp, Data: entry.Data}, err) {
				return
			}
		}
	}
}

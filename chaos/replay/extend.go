package replay

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/internal/replica/logstore"
	"github.com/lockstep-raft/lockstep/snapshot"
)

// Extension describes a checkpoint and the rounds that follow it in a replica's log.
type Extension struct {
	// Checkpoint is a checkpoint's folder; "" is the empty state.
	Checkpoint string
	// Cluster and Members are recorded in the new checkpoint.
	Cluster string
	Members []string
	// Rounds calls its argument with the log index and the encoding of every round, in order.
	Rounds func(each func(index uint64, data []byte) error) error
	// Scratch is a folder for the rounds and the new checkpoint.
	Scratch string
}

// Extend applies the rounds to a copy of the state, and calls use with the result as a checkpoint stream. It returns
// the number of rounds. A root that differs from an attested one is an error.
func Extend(e Extension, use func(stream io.Reader, size int64) error) (rounds uint64, err error) {
	// The rounds are stored first, since their source may not wait for slow messages.
	log, err := logstore.Open(filepath.Join(e.Scratch, LogFile), logstore.Bolt)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	if rounds, err = e.store(log); err != nil {
		return 0, err
	}
	s, err := openSource(&Config{Log: log})
	if err != nil {
		return 0, err
	}
	defer s.close()
	m, err := s.subject(start{path: e.Checkpoint})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	last, err := s.applyStored(m)
	if err != nil {
		return 0, err
	}
	return rounds, e.stream(m, last, use)
}

// storeBatchBytes is the size of one batch of rounds written to the log.
const storeBatchBytes = 8 << 20

// store writes the rounds to log, and counts them.
func (e *Extension) store(log raft.LogStore) (rounds uint64, err error) {
	var batch []*raft.Log
	size := 0
	err = e.Rounds(func(index uint64, data []byte) error {
		rounds++
		batch = append(batch, &raft.Log{Index: index, Data: data})
		if size += len(data); size < storeBatchBytes {
			return nil
		}
		full := batch
		batch, size = nil, 0
		return log.StoreLogs(full)
	})
	if err == nil && rounds == 0 {
		err = errors.New("the log has no round to apply")
	}
	return rounds, errors.Join(err, log.StoreLogs(batch))
}

// applyStored applies all rounds in the log to m and returns the last index. The log was written by Extension.store and
// holds only rounds, so missing indexes are skipped.
func (s *source) applyStored(m Machine) (uint64, error) {
	for index := s.first; index <= s.last; index++ {
		var entry raft.Log
		err := s.cfg.Log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			continue
		}
		var round *fsm.Round
		if err == nil {
			round, err = fsm.DecodeRound(entry.Data)
		}
		if err == nil {
			_, err = m.ApplyRound(index, round)
		}
		if err != nil {
			return 0, fmt.Errorf("apply log entry %d: %w", index, err)
		}
	}
	return s.last, nil
}

// stream writes the machine's state as a checkpoint, and passes it to use.
func (e *Extension) stream(m Machine, index uint64, use func(io.Reader, int64) error) (err error) {
	captured, err := m.Snapshot()
	if err != nil {
		return err
	}
	defer captured.Release()
	store, err := snapshot.OpenStore(snapshot.Config{
		Dir: filepath.Join(e.Scratch, "extended"), Cluster: e.Cluster, Hashing: fsm.Hashing(),
		Merge: snapshot.MergeWhenAsked,
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, store.Close()) }()
	var members raft.Configuration
	for _, id := range e.Members {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	sink, err := store.Create(raft.SnapshotVersionMax, index, 1, members, 1, nil)
	if err != nil {
		return err
	}
	if err := captured.Persist(sink); err != nil {
		return err
	}
	meta, stream, err := store.Open(sink.ID())
	if err != nil {
		return err
	}
	return errors.Join(use(stream, meta.Size), stream.Close())
}

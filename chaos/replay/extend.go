package replay

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsm"
	"github.com/lockstep-raft/lockstep/node/logstore"
	"github.com/lockstep-raft/lockstep/recovery/replicadir"
	"github.com/lockstep-raft/lockstep/recovery/timeline"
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
	indexes, err := e.store(log)
	if err != nil {
		return 0, err
	}

	var runner timeline.Runner
	defer runner.Close()
	m, err := runner.Open(nil, &timeline.Start{Checkpoint: e.Checkpoint})
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, m.Close()) }()
	for _, index := range indexes {
		round, err := replicadir.ReadRound(log, index)
		if err == nil {
			_, err = m.ApplyRound(index, round)
		}
		if err != nil {
			return 0, fmt.Errorf("apply log entry %d: %w", index, err)
		}
	}
	return uint64(len(indexes)), e.stream(m, indexes[len(indexes)-1], use)
}

// storeBatchBytes is the size of one batch of rounds written to the log.
const storeBatchBytes = 8 << 20

// store writes the rounds to log, and returns their indexes.
func (e *Extension) store(log raft.LogStore) (indexes []uint64, err error) {
	var batch []*raft.Log
	size := 0
	err = e.Rounds(func(index uint64, data []byte) error {
		indexes = append(indexes, index)
		batch = append(batch, &raft.Log{Index: index, Data: data})
		if size += len(data); size < storeBatchBytes {
			return nil
		}
		full := batch
		batch, size = nil, 0
		return log.StoreLogs(full)
	})
	if err == nil && len(indexes) == 0 {
		err = errors.New("the log has no round to apply")
	}
	return indexes, errors.Join(err, log.StoreLogs(batch))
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

package raftguard

import (
	"errors"
	"io"
	"slices"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// wantFencedBy requires that a failure of the storage operation op has fenced the replica.
func wantFencedBy(t *testing.T, fence *Fence, op string) {
	t.Helper()
	if failure, ok := errors.AsType[*StorageError](fence.Err()); !ok || failure.Op != op {
		t.Errorf("fenced by %v, want a failure to %s", fence.Err(), op)
	}
}

// After a failed write it is unknown which vote the disk holds. Raft would only log the error, and go on.
func TestFailedVoteFencesTheReplica(t *testing.T) {
	for _, key := range []string{string(voteTermKey), string(voteKey)} {
		disk := &failsOnce{StableStore: raft.NewInmemStore(), key: key}
		stable := &guardedStable{under: StrictStable(disk), fence: NewFence()}
		must(t, stable.SetUint64(termKey, 9))

		if err := errors.Join(stable.SetUint64(voteTermKey, 9), stable.Set(voteKey, []byte("n2"))); err == nil {
			t.Errorf("the vote was reported as stored without %s", key)
		}
		wantFencedBy(t, stable.fence, "write "+key)
	}
}

// undeletableLog is a log whose deletions fail.
type undeletableLog struct{ raft.LogStore }

func (undeletableLog) DeleteRange(uint64, uint64) error { return syscall.EIO }

// After a failed deletion it is unknown which entries the disk holds.
func TestFailedDeletionFencesTheReplica(t *testing.T) {
	for _, tc := range []struct {
		name, op  string
		low, high uint64
		listErr   error
	}{
		{name: "truncation", low: 7, high: 9, op: "delete log entries 7 to 9"},
		{name: "compaction", low: 1, high: 5, op: "delete log entries 1 to 4"},
		{name: "unreadable checkpoints", low: 7, high: 9, listErr: syscall.EIO, op: "list checkpoints"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			log := &guardedLog{under: undeletableLog{}, fence: NewFence(),
				keepFrom: func() (keep, newest uint64, err error) { return 5, 5, tc.listErr }}
			if err := log.DeleteRange(tc.low, tc.high); !errors.Is(err, syscall.EIO) {
				t.Errorf("got %v, want the disk's error", err)
			}
			wantFencedBy(t, log.fence, tc.op)
		})
	}
}

// batchingMock is a raft.BatchingFSM that responds to each entry with the number of entries applied so far.
type batchingMock struct{ *raft.MockFSM }

func (b batchingMock) ApplyBatch(entries []*raft.Log) (responses []any) {
	for _, e := range entries {
		responses = append(responses, b.Apply(e))
	}
	return responses
}

func TestBatchesAreAppliedUntilTheReplicaIsFenced(t *testing.T) {
	count := new(raft.MockFSM)
	type withConfigurations struct {
		batchingMock
		configurations
	}
	batch := []*raft.Log{{Index: 4}, {Index: 5}}
	for _, machine := range []raft.FSM{batchingMock{count}, withConfigurations{batchingMock: batchingMock{count}}} {
		*count = raft.MockFSM{}
		fence := NewFence()
		fenced := newFencedFSM(machine, fence).(raft.BatchingFSM)
		if got := fenced.ApplyBatch(batch); !slices.Equal(got, []any{1, 2}) {
			t.Errorf("%T responds %v, want [1 2]", machine, got)
		}

		fence.Stop(io.EOF)
		if got := fenced.ApplyBatch(batch); !slices.Equal(got, []any{errFenced, errFenced}) || len(count.Logs()) != 2 {
			t.Errorf("%T is fenced, but responds %v and counts %d", machine, got, len(count.Logs()))
		}
	}
}

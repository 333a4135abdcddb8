package raftguard

import (
	"errors"
	"io"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

var errFenced = errors.New("this replica has ended")

// Fence isolates a replica at its first failure. Once Stop has returned, raft can reach neither the network nor the
// state machine.
type Fence struct {
	once   sync.Once
	reason atomic.Pointer[error]
	done   chan struct{}

	// mu guards disconnect, which is nil until the transport exists.
	mu         sync.Mutex
	disconnect func()
}

// NewFence returns a Fence that has not been stopped. Create one each time a replica starts.
func NewFence() *Fence { return &Fence{done: make(chan struct{})} }

// Stop fences the replica and records the reason. Later calls do nothing. It does not block, so any goroutine may call
// it, including raft's.
func (f *Fence) Stop(reason error) {
	f.once.Do(func() {
		f.reason.Store(&reason)
		f.mu.Lock()
		cut := f.disconnect
		f.mu.Unlock()
		if cut != nil {
			cut()
		}
		close(f.done)
	})
}

// Stopped returns a channel that is closed when the replica is fenced.
func (f *Fence) Stopped() <-chan struct{} { return f.done }

// Err returns the reason passed to the first Stop, or nil before that.
func (f *Fence) Err() error {
	if reason := f.reason.Load(); reason != nil {
		return *reason
	}
	return nil
}

// onStop registers the function that closes all connections. If the replica is already fenced, it calls cut at once.
func (f *Fence) onStop(cut func()) {
	f.mu.Lock()
	f.disconnect = cut
	f.mu.Unlock()
	if f.Err() != nil {
		cut()
	}
}

// newFencedFSM wraps machine so that the fence blocks calls to it. The result implements the same optional interfaces.
func newFencedFSM(machine raft.FSM, fence *Fence) raft.FSM {
	base := &fencedFSM{machine, fence}
	batching, batches := machine.(raft.BatchingFSM)
	keeper, keeps := machine.(raft.ConfigurationStore)
	switch {
	case batches && keeps:
		return struct {
			*fencedFSM
			fencedBatches
			fencedConfigurations
		}{base, fencedBatches{batching, fence}, fencedConfigurations{keeper, fence}}
	case batches:
		return struct {
			*fencedFSM
			fencedBatches
		}{base, fencedBatches{batching, fence}}
	case keeps:
		return struct {
			*fencedFSM
			fencedConfigurations
		}{base, fencedConfigurations{keeper, fence}}
	}
	return base
}

// fencedFSM forwards calls to a state machine until the replica is fenced.
type fencedFSM struct {
	machine raft.FSM
	fence   *Fence
}

// Apply implements raft.FSM.
func (f *fencedFSM) Apply(entry *raft.Log) any {
	if f.fence.Err() != nil {
		return errFenced
	}
	return f.machine.Apply(entry)
}

// Snapshot implements raft.FSM.
func (f *fencedFSM) Snapshot() (raft.FSMSnapshot, error) {
	if f.fence.Err() != nil {
		return nil, errFenced
	}
	return f.machine.Snapshot()
}

// Restore implements raft.FSM.
func (f *fencedFSM) Restore(from io.ReadCloser) error {
	if f.fence.Err() != nil {
		return errors.Join(errFenced, from.Close())
	}
	return f.machine.Restore(from)
}

type fencedBatches struct {
	under raft.BatchingFSM
	fence *Fence
}

// ApplyBatch implements raft.BatchingFSM.
func (f fencedBatches) ApplyBatch(entries []*raft.Log) []any {
	if f.fence.Err() == nil {
		return f.under.ApplyBatch(entries)
	}
	answers := make([]any, len(entries))
	for i := range answers {
		answers[i] = errFenced
	}
	return answers
}

type fencedConfigurations struct {
	under raft.ConfigurationStore
	fence *Fence
}

// StoreConfiguration implements raft.ConfigurationStore.
func (f fencedConfigurations) StoreConfiguration(index uint64, c raft.Configuration) {
	if f.fence.Err() == nil {
		f.under.StoreConfiguration(index, c)
	}
}

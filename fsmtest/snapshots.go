package fsmtest

import (
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/ground"
	"github.com/lockstep-raft/lockstep/chaos/plan"
)

// snapshotStore holds one member's snapshots across restarts. A power failure loses any snapshot whose sink is still
// open.
type snapshotStore struct {
	mu   sync.Mutex
	kept []*saved // the newest first
	made int
}

// saved is a complete snapshot.
type saved struct {
	meta raft.SnapshotMeta
	data []byte
}

// snapshotsKept is the number of snapshots that a member keeps. Its log is kept back to the older one.
const snapshotsKept = 2

// openSnapshotStore is one incarnation's view of a snapshotStore. It implements raft.SnapshotStore.
type openSnapshotStore struct {
	*snapshotStore
	inc *incarnation
}

// Create implements raft.SnapshotStore.
func (s openSnapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.made++
	meta := raft.SnapshotMeta{Version: version, ID: fmt.Sprintf("%d-%d-%d", term, index, s.made), Index: index, Term: term,
		Configuration: members, ConfigurationIndex: membersIndex}
	return &storeSink{sink: sink{capacity: -1}, snapshotStore: s, meta: meta, step: plan.InInstall}, nil
}

// List implements raft.SnapshotStore.
func (s openSnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []*raft.SnapshotMeta
	for _, k := range s.kept {
		meta := k.meta
		out = append(out, &meta)
	}
	return out, nil
}

// Open implements raft.SnapshotStore.
func (s openSnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.kept {
		if k.meta.ID == id {
			meta := k.meta
			return &meta, &source{left: k.data, maxRead: len(k.data)}, nil
		}
	}
	return nil, nil, fmt.Errorf("there is no snapshot %s", id)
}

// storeSink is a snapshot being written to a snapshotStore. Its writes never sleep: the state machine may hold a mutex
// meanwhile, and virtual time cannot advance while a goroutine waits for one.
type storeSink struct {
	sink
	snapshotStore openSnapshotStore
	meta          raft.SnapshotMeta
	step          plan.Mode // the crash point that Close reaches: InInstall, or InPublish if local
	err           error
}

// ID implements raft.SnapshotSink.
func (s *storeSink) ID() string { return s.meta.ID }

// injectedError returns the error, if any, that the simulated disk injects into a write of size bytes or into a sync.
// After one error, all later calls return it too.
func (s *storeSink) injectedError(size int, sync bool) error {
	if s.err == nil && s.snapshotStore.inc.isDead() {
		s.err = ground.ErrDead
	}
	if s.err == nil {
		s.err = s.snapshotStore.inc.member.faults.File(size, sync)
	}
	return s.err
}

// Write implements io.Writer.
func (s *storeSink) Write(p []byte) (int, error) {
	if err := s.injectedError(len(p), false); err != nil {
		return 0, err
	}
	return s.sink.Write(p)
}

// Close publishes the snapshot.
func (s *storeSink) Close() error {
	if s.closed {
		return s.err
	}
	if err := s.publish(); err != nil {
		return err
	}
	s.snapshotStore.inc.hitCrashPoint(s.step, 1)
	return nil
}

func (s *storeSink) publish() error {
	s.snapshotStore.mu.Lock()
	defer s.snapshotStore.mu.Unlock()
	if err := s.injectedError(0, true); err != nil {
		return err
	}
	s.closed = true
	s.meta.Size = int64(len(s.data))
	s.snapshotStore.kept = append(s.snapshotStore.kept, &saved{s.meta, s.data})
	slices.SortFunc(s.snapshotStore.kept, func(a, b *saved) int {
		if a.meta.Term != b.meta.Term {
			return int(b.meta.Term) - int(a.meta.Term)
		}
		return int(b.meta.Index) - int(a.meta.Index)
	})
	s.snapshotStore.kept = s.snapshotStore.kept[:min(len(s.snapshotStore.kept), snapshotsKept)]
	return nil
}

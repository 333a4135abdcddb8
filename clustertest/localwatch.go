package clustertest

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/lockstep-raft/lockstep/fsm"
)

// localWatches implements watch.Source for the layer NoRaft.
type localWatches struct{ m *localMachine }

func (s localWatches) IsLeader() bool { return true }

func (s localWatches) Query(q fsm.Query) (fsm.QueryResult, error) {
	m := s.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.stopped {
		return fsm.QueryResult{}, errStopped
	}
	r, err := m.evaluate(q, m.round)
	r.Round, r.Index = m.round, m.index
	m.broken(err)
	return r, err
}

func (s localWatches) Entropy() fsm.Entropy {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	return s.m.newEntropy()
}

// Head has no real hash, since an explorer computes none. Every step counts as a change of every program.
func (s localWatches) Head(string) (h fsm.Head) {
	m := s.m
	m.mu.Lock()
	defer m.mu.Unlock()
	h.Round, h.Index = m.round, m.index
	binary.BigEndian.PutUint64(h.Canister[:], uint64(m.round))
	if !m.stopped {
		h.Time = m.x.Time()
	}
	return h
}

func (s localWatches) WaitIndex(ctx context.Context, index uint64) error {
	for m := s.m; ; {
		m.mu.Lock()
		if m.indexed == nil {
			m.indexed = make(chan struct{})
		}
		hasReached, indexed := m.index >= index, m.indexed
		m.mu.Unlock()

		// Whether a watch sees the other updates of this instant must not depend on the order of goroutines.
		if hasReached {
			time.Sleep(time.Nanosecond)
			return nil
		}
		if !await(indexed, ctx.Done()) {
			return ctx.Err()
		}
	}
}

func (s localWatches) RoundTime() time.Time {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	return time.Now().Add(s.m.skipped)
}

// Advance takes time, as on a replica, so that the other queries of this instant come first.
func (s localWatches) Advance() {
	time.AfterFunc(latency, func() {
		m := s.m
		m.mu.Lock()
		defer m.mu.Unlock()
		if !m.stopped {
			m.advance(false)
			m.judgeInvariants()
		}
	})
}

// nextIndex notes that the state or its time has changed. The caller must hold m.mu.
func (m *localMachine) nextIndex() {
	m.index++
	if m.indexed != nil {
		close(m.indexed)
		m.indexed = nil
	}
}

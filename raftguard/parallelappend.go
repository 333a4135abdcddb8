package raftguard

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// hashicorp/raft replicates an entry only after the leader has stored it, so a commit waits for two syncs in sequence.
// A leader may write and replicate in parallel (Ongaro §10.2.1), but raft counts the leader's copy as soon as StoreLogs
// returns. Two things therefore wait for the leader's write:
//
//   - Each follower's response to these entries. Raft cannot commit without one, so it never counts a copy that is not
//     on disk.
//   - Every other write. A leader stores a newer term before it follows or votes, so it never acknowledges a copy that
//     is not on disk.

// asyncWrite is a leader's background log write, which raft already considers complete.
type asyncWrite struct {
	first uint64
	done  chan struct{}
	err   error // set before done is closed
}

// pendingWrite tracks the newest asyncWrite. All earlier ones have succeeded.
type pendingWrite struct{ newest atomic.Pointer[asyncWrite] }

// wait waits for the background write, if any, and returns its error.
func (a *pendingWrite) wait() error {
	w := a.newest.Load()
	if w == nil {
		return nil
	}
	<-w.done
	return w.err
}

// waitStored waits until the entries of an outgoing request are on the leader's own disk. It returns false if the write
// failed or quit was closed.
func (a *pendingWrite) waitStored(req *raft.AppendEntriesRequest, quit <-chan struct{}) bool {
	w := a.newest.Load()
	if w == nil || len(req.Entries) == 0 || req.Entries[len(req.Entries)-1].Index < w.first {
		return true
	}
	select {
	case <-w.done:
		return w.err == nil
	case <-quit:
		return false
	}
}

// parallelLog writes a leader's entries in the background. The cache above it serves them meanwhile. A failed write
// fences the replica (guardedLog).
type parallelLog struct {
	under raft.LogStore
	*pendingWrite
	// mayStoreAsync reports whether StoreLogs may return before these entries are stored.
	mayStoreAsync func([]*raft.Log) bool
}

// StoreLog implements raft.LogStore.
func (l *parallelLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *parallelLog) StoreLogs(entries []*raft.Log) error {
	if err := l.wait(); err != nil {
		return err
	}
	if len(entries) == 0 || !l.mayStoreAsync(entries) {
		return l.under.StoreLogs(entries)
	}
	w := &asyncWrite{first: entries[0].Index, done: make(chan struct{})}
	l.newest.Store(w)
	go func() {
		w.err = l.under.StoreLogs(entries)
		close(w.done)
	}()
	return nil
}

// FirstIndex implements raft.LogStore. A leader's log is not empty, so its write does not change this.
func (l *parallelLog) FirstIndex() (uint64, error) { return l.under.FirstIndex() }

// LastIndex implements raft.LogStore.
func (l *parallelLog) LastIndex() (uint64, error) {
	_ = l.wait() // the log is readable even after a failed write
	return l.under.LastIndex()
}

// GetLog implements raft.LogStore.
func (l *parallelLog) GetLog(index uint64, entry *raft.Log) error {
	if w := l.newest.Load(); w != nil && index >= w.first {
		<-w.done
	}
	return l.under.GetLog(index, entry)
}

// DeleteRange implements raft.LogStore.
func (l *parallelLog) DeleteRange(low, high uint64) error {
	if err := l.wait(); err != nil {
		return err
	}
	return l.under.DeleteRange(low, high)
}

// parallelStable waits for the leader's background log write before it stores a term.
type parallelStable struct {
	raft.StableStore
	*pendingWrite
}

// SetUint64 implements raft.StableStore.
func (s parallelStable) SetUint64(key []byte, value uint64) error {
	if err := s.wait(); err != nil {
		return err
	}
	return s.StableStore.SetUint64(key, value)
}

// maySendAhead reports whether the leader may replicate entries before its own log write has completed.
// Config.SendAhead must allow it, all entries must be commands, and there must be several voters, so that nothing
// commits without a follower's response. It runs on raft's main goroutine.
func (g *Guards) maySendAhead(entries []*raft.Log) bool {
	if g.cfg.SendAhead == nil || !g.cfg.SendAhead() {
		return false
	}
	// Once attached returns non-nil, g.raft is safe to read: Start sets it first.
	if g.install.attached() == nil || g.raft.State() != raft.Leader {
		return false
	}
	for _, e := range entries {
		if e.Type != raft.LogCommand {
			return false
		}
	}
	return countVoters(g.raft.GetConfiguration().Configuration().Servers) > 1
}

func countVoters(members []raft.Server) (n int) {
	for _, s := range members {
		if s.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}

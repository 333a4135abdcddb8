package raftguard

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// hashicorp/raft sends an entry when the leader has stored it, so a commit waits for two syncs in a row. A leader may
// write while it sends (Ongaro §10.2.1), but raft counts the leader as soon as StoreLogs returns. So two things wait
// for the leader's write here:
//
//   - Each follower's answer to these entries. Raft cannot commit without one, so it never counts a copy that is not on
//     disk.
//   - Every other write. A leader stores a newer term before it follows or votes, so it never vouches for a copy that
//     is not on disk.

// ownWrite is a leader's write that raft believes to have ended.
type ownWrite struct {
	first uint64
	done  chan struct{}
	err   error // set before done is closed
}

// ahead knows the newest ownWrite. All before it have succeeded.
type ahead struct{ newest atomic.Pointer[ownWrite] }

// wait returns when the disk has all that raft believes it has, or has failed.
func (a *ahead) wait() error {
	w := a.newest.Load()
	if w == nil {
		return nil
	}
	<-w.done
	return w.err
}

// stored waits until the entries of a request are on this replica's disk. False says that they never will be, or that
// quit was closed.
func (a *ahead) stored(req *raft.AppendEntriesRequest, quit <-chan struct{}) bool {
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

// parallelLog lies under raft's cache, which serves the entries that are being written. A write that fails has ended
// the replica (guardedLog).
type parallelLog struct {
	under raft.LogStore
	*ahead
	// may says whether raft may go on before these entries are stored.
	may func([]*raft.Log) bool
}

// StoreLog implements raft.LogStore.
func (l *parallelLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *parallelLog) StoreLogs(entries []*raft.Log) error {
	if err := l.wait(); err != nil {
		return err
	}
	if len(entries) == 0 || !l.may(entries) {
		return l.under.StoreLogs(entries)
	}
	w := &ownWrite{first: entries[0].Index, done: make(chan struct{})}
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
	_ = l.wait() // what is there can be read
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

// parallelStable stores a term only behind the leader's write.
type parallelStable struct {
	raft.StableStore
	*ahead
}

// SetUint64 implements raft.StableStore.
func (s parallelStable) SetUint64(key []byte, value uint64) error {
	if err := s.wait(); err != nil {
		return err
	}
	return s.StableStore.SetUint64(key, value)
}

// maySendAhead is true for the commands of a leader that cannot commit without a follower. Raft's own goroutine asks.
func (g *Guards) maySendAhead(entries []*raft.Log) bool {
	if g.cfg.SendAhead == nil || !g.cfg.SendAhead() {
		return false
	}
	if g.install.attached() == nil || g.raft.State() != raft.Leader { // Start sets raft before it attaches it
		return false
	}
	for _, e := range entries {
		if e.Type != raft.LogCommand {
			return false
		}
	}
	return voters(g.raft.GetConfiguration().Configuration().Servers) > 1
}

func voters(members []raft.Server) (n int) {
	for _, s := range members {
		if s.Suffrage == raft.Voter {
			n++
		}
	}
	return n
}

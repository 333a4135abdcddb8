package raftguard

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"
)

// stallTimeouts is for how many election time-outs a write of the log may take before the replica no longer says that
// it leads.
const stallTimeouts = 3

// errStalled is what raft gets in place of a request that would keep the others from an election.
var errStalled = errors.New("this replica's disk has not written the log for too long: it does not say that it leads")

// stall silences a leader whose disk hangs. In hashicorp/raft 1.7.3 heartbeats continue during a log write, so no other
// leader is elected and the cluster makes no progress. When the disk recovers, the replica follows the new leader.
type stall struct {
	logger *slog.Logger
	// limit is how long a write may take, 0 before raft is started. began is when the write under way began, in
	// nanoseconds; 0 if there is none.
	limit, began atomic.Int64
	told         atomic.Int64 // the write of which the log has been told
}

// writing notes that the log is being written, until its result is called. One goroutine writes at a time.
func (s *stall) writing() (ended func()) {
	s.began.Store(time.Now().UnixNano())
	return func() { s.began.Store(0) }
}

// err is errStalled while a write takes too long.
func (s *stall) err() error {
	began, limit := s.began.Load(), s.limit.Load()
	if began == 0 || limit == 0 || time.Now().UnixNano()-began < limit {
		return nil
	}
	if s.told.Swap(began) != began {
		s.logger.Warn("the disk hangs: this replica falls silent, so that another one can lead", "since", time.Unix(0, began))
	}
	return errStalled
}

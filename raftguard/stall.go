package raftguard

import (
	"errors"
	"log/slog"
	"sync/atomic"
	"time"
)

// stallTimeouts is how many election timeouts a log write may take before a leader stops sending to its followers.
const stallTimeouts = 3

// errStalled is returned to raft instead of sending a request that would keep followers from starting an election.
var errStalled = errors.New("this replica's disk has not written the log for too long: it stops sending heartbeats")

// stallDetector silences a leader whose disk hangs. In hashicorp/raft 1.7.3 heartbeats continue during a log write, so
// no other leader is elected and the cluster makes no progress. When the disk recovers, the replica follows the new
// leader.
type stallDetector struct {
	logger *slog.Logger
	limit  atomic.Int64 // how long a write may take, or 0 before raft has started
	// began is the start of the current write, or nil. It keeps its monotonic reading, so that setting the wall clock
	// neither silences a healthy leader nor hides a hung disk.
	began  atomic.Pointer[time.Time]
	logged atomic.Pointer[time.Time] // start of the last write that was logged as stalled
}

// beginWrite records the start of a log write; call the result when the write ends. Writes must not overlap.
func (s *stallDetector) beginWrite() (ended func()) {
	now := time.Now()
	s.began.Store(&now)
	return func() { s.began.Store(nil) }
}

// err returns errStalled if the current write has exceeded the limit.
func (s *stallDetector) err() error {
	began, limit := s.began.Load(), s.limit.Load()
	if began == nil || limit == 0 || time.Since(*began) < time.Duration(limit) {
		return nil
	}
	if s.logged.Swap(began) != began {
		s.logger.Warn("the disk hangs: this replica stops sending heartbeats, so that another one can lead", "since",
			*began)
	}
	return errStalled
}

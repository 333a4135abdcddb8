package fsmcheck

import (
	"errors"
	"io"
	"os"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

var (
	errFull   = errors.New("no space left on device (the test makes this write fail)")
	errLost   = errors.New("a write failed, or Cancel was called, and Persist returned nil: raft takes the snapshot for complete and drops the log")
	errClosed = errors.New("the snapshot is closed already")
)

// sink is an in-memory raft.SnapshotSink that behaves like that of raft's file store: after a failed write, the first
// Close returns the error, and later calls return nil.
type sink struct {
	data     []byte
	capacity int    // the number of bytes that can be written; -1 for no limit
	onWrite  func() // called before each write
	// failsAtClose fails the first Close, as when the buffer of a file cannot be flushed.
	failsAtClose bool
	failed       bool
	closed       bool
	canceled     bool
}

func (s *sink) ID() string { return "fsmtest" }

func (s *sink) Write(p []byte) (int, error) {
	if s.onWrite != nil {
		s.onWrite()
	}
	if s.closed {
		return 0, errClosed
	}
	if s.capacity >= 0 && len(s.data)+len(p) > s.capacity {
		s.failed = true
	}
	if s.failed {
		return 0, errFull
	}
	s.data = append(s.data, p...)
	return len(p), nil
}

func (s *sink) Close() error {
	if s.closed {
		return nil
	}
	s.closed = true
	s.failed = s.failed || s.failsAtClose
	if s.failed {
		return errFull
	}
	return nil
}

func (s *sink) Cancel() error {
	s.canceled = s.canceled || !s.closed
	s.closed = true
	return nil
}

// persist writes a snapshot to s and closes it, as raft does. It returns errLost if Persist and Close reported success
// although a write failed or the sink was cancelled: raft would take that broken snapshot for complete.
func persist(snapshot raft.FSMSnapshot, s *sink) error {
	if err := snapshot.Persist(s); err != nil {
		_ = s.Cancel()
		return err
	}
	if err := s.Close(); err != nil {
		return err
	}
	if s.failed || s.canceled {
		return errLost
	}
	return nil
}

// source reads a saved snapshot. Like a file or a connection, it may return short reads.
type source struct {
	left    []byte
	maxRead int // the most bytes that one Read returns
	closed  atomic.Bool
}

func (s *source) Read(p []byte) (int, error) {
	switch {
	case s.closed.Load():
		return 0, os.ErrClosed
	case len(s.left) == 0:
		return 0, io.EOF
	}
	n := copy(p[:min(len(p), s.maxRead)], s.left)
	s.left = s.left[n:]
	return n, nil
}

func (s *source) Close() error {
	s.closed.Store(true)
	return nil
}

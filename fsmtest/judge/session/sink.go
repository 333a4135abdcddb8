package session

import (
	"errors"
	"math"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// steppedWrites is the number of writes before each of which sink.onWrite runs. Later ones are collected.
const steppedWrites = 64

var (
	errFull   = errors.New("no space left on device (the test makes this write fail)")
	errClosed = errors.New("the snapshot is closed already")
)

// sink behaves like that of raft's file store: after a failed write, the first Close returns the error, and later calls
// return nil.
type sink struct {
	data     []byte
	capacity int
	// onWrite, unless it is nil, is called before each write.
	onWrite      func()
	failsAtClose bool

	failed, closed, canceled bool
}

func newSink() *sink { return &sink{data: []byte{}, capacity: math.MaxInt} }

func (k *sink) write(p []byte) error {
	if k.onWrite != nil {
		k.onWrite()
	}
	if k.closed {
		return errClosed
	}

	k.failed = k.failed || len(k.data)+len(p) > k.capacity
	if k.failed {
		return errFull
	}
	k.data = append(k.data, p...)
	return nil
}

func (k *sink) close() error {
	if k.closed {
		return nil
	}
	k.closed = true
	k.failed = k.failed || k.failsAtClose
	if k.failed {
		return errFull
	}
	return nil
}

// room returns how many bytes the sink will accept without any other effect, or -1 if it must see the next write.
func (k *sink) room(calls int) int {
	if k.closed || k.failed || k.onWrite != nil && calls < steppedWrites {
		return -1
	}
	return k.capacity - len(k.data)
}

// finish closes the sink after Persist has returned nil, as raft does.
func (k *sink) finish() *Failure {
	if err := k.close(); err != nil {
		return newFailure(Error, protocol.Persist, err.Error())
	}
	if k.failed || k.canceled {
		return newFailure(DroppedWriteError, protocol.Persist, "a write failed, or Cancel was called, and Persist "+
			"returned nil: raft takes the snapshot for complete and drops the log")
	}
	return nil
}

// persist writes the open snapshot. The machine's process passes on each call of its sink that needs an answer.
func (s *Session) persist(to *sink) *Failure {
	s.current.isPersisting.Store(true)
	defer s.current.isPersisting.Store(false)

	r := protocol.Request{Op: protocol.Persist}
	for calls := 0; ; calls++ {
		r.Room = to.room(calls)
		out, f := s.call(r)
		if f != nil {
			return f
		}
		if len(out.Written) > 0 {
			_ = to.write(out.Written) // they are within the room
		}

		var err error
		switch out.SinkCall {
		case protocol.SinkWrite:
			err = to.write(out.Data)
		case protocol.SinkClose:
			err = to.close()
		case protocol.SinkCancel:
			to.canceled = to.canceled || !to.closed
			to.closed = true
		default:
			return to.finish()
		}

		r = protocol.Request{Op: protocol.Resume}
		if err != nil {
			r.Error = err.Error()
		}
	}
}

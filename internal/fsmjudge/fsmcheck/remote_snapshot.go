package fsmcheck

import (
	"math"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// steppedWrites is the number of writes before each of which a sink may apply an entry. Later ones are collected.
const steppedWrites = 64

// remoteSnapshot is the open snapshot of a remote.
type remoteSnapshot struct{ machine *remote }

// Snapshot implements raft.FSM.
func (m *remote) Snapshot() (raft.FSMSnapshot, error) {
	out := m.call(protocol.Request{Op: protocol.Snapshot})
	if out.IsNil || out.Error != "" {
		return nil, errorOf(out)
	}
	m.hasSnapshot.Store(true)
	return remoteSnapshot{m}, nil
}

// Persist implements raft.FSMSnapshot. It repeats on to the calls that the machine makes of its sink.
func (s remoteSnapshot) Persist(to raft.SnapshotSink) error {
	s.machine.isPersisting.Store(true)
	defer s.machine.isPersisting.Store(false)

	r := protocol.Request{Op: protocol.Persist}
	for calls := 0; ; calls++ {
		r.Room = roomIn(to.(*sink), calls)
		out := s.machine.call(r)
		if len(out.Written) > 0 {
			_, _ = to.Write(out.Written) // they are within the room
		}

		var err error
		switch out.SinkCall {
		case protocol.SinkWrite:
			_, err = to.Write(out.Data)
		case protocol.SinkClose:
			err = to.Close()
		case protocol.SinkCancel:
			err = to.Cancel()
		default:
			return errorOf(out)
		}

		r = protocol.Request{Op: protocol.Resume}
		if err != nil {
			r.Error = err.Error()
		}
	}
}

// roomIn returns how many bytes the sink will accept without any other effect, or -1 if it must see the next write.
func roomIn(s *sink, calls int) int {
	switch {
	case s.closed, s.failed, s.onWrite != nil && calls < steppedWrites:
		return -1
	case s.capacity >= 0:
		return s.capacity - len(s.data)
	}
	return math.MaxInt
}

// Release implements raft.FSMSnapshot.
func (s remoteSnapshot) Release() {
	s.machine.call(protocol.Request{Op: protocol.Release})
	s.machine.hasSnapshot.Store(false)
}

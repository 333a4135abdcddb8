//go:build wasip1

package twin

import (
	"encoding/binary"
	"errors"
	"strconv"
)

// FSMSnapshots takes and restores the snapshots of a raft.FSM, as hashicorp/raft does (snapshot.go and fsm.go there).
// Their bytes begin with the index of the last entry, which Raft keeps beside a snapshot.
type FSMSnapshots struct {
	// Index points to that index.
	Index *uint64
	// Take calls the machine's Snapshot.
	Take func(state any) (*FSMSnapshot, error)

	open      *FSMSnapshot
	openIndex uint64
}

// FSMSnapshot has the methods of a raft.FSMSnapshot.
type FSMSnapshot struct {
	Persist func(*Sink) error
	Release func()
}

const indexBytes = 8

// Begin takes a snapshot, which stays open until Persist.
func (f *FSMSnapshots) Begin(state any) (err error) {
	f.openIndex = *f.Index
	if f.open, err = f.Take(state); f.open == nil && err == nil {
		return errors.New("it returned neither a snapshot nor an error, and Raft would panic")
	}
	return err
}

// Persist writes and releases the open snapshot, or else a new one.
func (f *FSMSnapshots) Persist(state any) ([]byte, error) {
	if f.open == nil {
		if err := f.Begin(state); err != nil {
			return nil, err
		}
	}
	snapshot := f.open
	f.open = nil
	defer snapshot.Release()

	sink := &Sink{index: f.openIndex, data: binary.LittleEndian.AppendUint64(nil, f.openIndex)}
	if err := snapshot.Persist(sink); err != nil {
		return nil, errors.New("in Persist: " + err.Error())
	}
	if sink.canceled {
		return nil, errors.New("its Persist canceled the sink and returned nil, so Raft would drop the log")
	}
	return sink.data, nil
}

// Restore calls method, which is the machine's Restore, with a result of Persist.
func (f *FSMSnapshots) Restore(method any, data []byte) error {
	*f.Index = binary.LittleEndian.Uint64(data)
	return Restore(method, data[indexBytes:])
}

// Sink is a raft.SnapshotSink. As in raft's file store, only the first Close or Cancel counts.
type Sink struct {
	index            uint64
	data             []byte
	closed, canceled bool
}

// ID returns TERM-INDEX-MILLISECONDS, as raft's stores do. Some machines parse that. The time is fixed.
func (s *Sink) ID() string { return "2-" + strconv.FormatUint(s.index, 10) + "-1767225600000" }

func (s *Sink) Write(p []byte) (int, error) {
	if s.closed {
		return 0, errors.New("the sink is closed")
	}
	s.data = append(s.data, p...)
	return len(p), nil
}

func (s *Sink) Close() error {
	s.closed = true
	return nil
}

// Cancel discards the snapshot, unless the sink is closed.
func (s *Sink) Cancel() error {
	s.canceled = s.canceled || !s.closed
	s.closed = true
	return nil
}

// TimerDrift returns what the round of a twin for timers is behind the original's, and 0 for any other instance.
func TimerDrift() int64 {
	if active() && current().Source == Timer {
		return current().Drift
	}
	return 0
}

// Schedule implements guest.Schedule.
func Schedule() (timersFirst, goroutinesLater bool) {
	if !active() {
		return false, false
	}
	s := current()
	return s.Source == Timer, s.Source == Goroutines && s.Variant == LateGoroutines
}

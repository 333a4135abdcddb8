package packagebench

import (
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/chaos/bench/packagebench/store"
)

// machine is package store as a raft.FSM.
type machine struct {
	mu    sync.RWMutex
	state *store.Store
}

// call calls a method with the argument in a JSON array. It returns the result, or an error.
func call[A, R any](method func(A) (R, error), body []byte) any {
	var args [1]A
	if err := json.Unmarshal(body, &args); err != nil {
		return err
	}
	result, err := method(args[0])
	if err != nil {
		return err
	}
	return result
}

// Apply takes the method from the entry's extensions, and the argument from its data.
func (m *machine) Apply(entry *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch string(entry.Extensions) {
	case "Put":
		return call(m.state.Put, entry.Data)
	case "Fill":
		return call(m.state.Fill, entry.Data)
	}
	return fmt.Errorf("there is no update %q", entry.Extensions)
}

func (m *machine) get(key string) (store.Entry, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Get(key)
}

// Snapshot needs no lock: raft never calls it concurrently with Apply or Restore.
func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	return &snapshot{Values: maps.Clone(m.state.Values), Writes: m.state.Writes}, nil
}

func (m *machine) Restore(r io.ReadCloser) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = store.New()
	return gob.NewDecoder(r).Decode(m.state)
}

type snapshot store.Store

func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := gob.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (*snapshot) Release() {}

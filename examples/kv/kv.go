// Package kv is a key-value store for hashicorp/raft. It has a bug that a test with new instances does not show: Restore
// keeps the keys that the snapshot lacks, so a replica that lags keeps keys that the others have deleted.
package kv

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"

	"github.com/hashicorp/raft"
)

// command is a log entry, in JSON.
type command struct {
	Op    string `json:"op"`
	Key   string `json:"key"`
	Value string `json:"value,omitempty"`
}

// store implements raft.FSM. It needs no lock, since only Raft calls it, from one goroutine.
type store struct{ values map[string]string }

func newStore() *store { return &store{values: map[string]string{}} }

func (s *store) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		return err
	}

	switch c.Op {
	case "set":
		s.values[c.Key] = c.Value
	case "delete":
		delete(s.values, c.Key)
	default:
		return fmt.Errorf("unknown operation %q", c.Op)
	}
	return nil
}

func (s *store) Snapshot() (raft.FSMSnapshot, error) { return snapshot(maps.Clone(s.values)), nil }

func (s *store) Restore(r io.ReadCloser) error {
	return json.NewDecoder(r).Decode(&s.values) // the bug: keys that the snapshot lacks stay in the map
}

type snapshot map[string]string

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (snapshot) Release() {}

// Package register keeps a total on one of several disks. It survives any cut write, apart from its faulty traits.
package register

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

type state struct{ Total, Index uint64 }

// disk stores a state. Its methods panic at an error that they do not handle.
type disk interface {
	load() state
	save(state)
	Close() error
}

type register struct {
	state
	disk disk
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func value[T any](v T, err error) T {
	must(err)
	return v
}

// padded returns v as a line of JSON with a size.
func padded(v any, size int) []byte {
	return fmt.Appendf(nil, "%-*s\n", size-1, value(json.Marshal(v)))
}

// decode reads a padded value, if there is one.
func decode(data []byte, into any) {
	if len(data) > 0 {
		must(json.Unmarshal(data, into))
	}
}

func (r *register) Apply(l *raft.Log) any {
	if l.Index <= r.Index {
		return nil
	}
	r.state = state{Total: r.Total + uint64(len(l.Data)), Index: l.Index}
	r.disk.save(r.state)
	return r.Total
}

func (r *register) Snapshot() (raft.FSMSnapshot, error) { return r.state, nil }

func (r *register) Restore(snapshot io.ReadCloser) error {
	var s state
	if err := json.NewDecoder(snapshot).Decode(&s); err != nil {
		return err
	}
	r.state = s
	r.disk.save(s)
	return nil
}

func (s state) Persist(sink raft.SnapshotSink) error { return json.NewEncoder(sink).Encode(s) }
func (state) Release()                               {}

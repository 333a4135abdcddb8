// Package counters keeps named counters in bbolt, as a state machine for hashicorp/raft. It has a bug that only a
// crash shows: the index of an entry is committed apart from its change, so Apply can count the entry twice.
package counters

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

// bucket has the counters. Its sequence number is the index of the last entry that has changed them.
var bucket = []byte("counters")

// command is a log entry, in JSON.
type command struct {
	Op     string `json:"op"`
	Name   string `json:"name"`
	Amount uint64 `json:"amount,omitempty"`
}

// store implements raft.FSM.
type store struct{ db *bbolt.DB }

func openStore(dir string) (*store, error) {
	db, err := bbolt.Open(filepath.Join(dir, "counters.db"), 0o600, nil)
	if err != nil {
		return nil, err
	}

	err = db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists(bucket)
		return err
	})
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &store{db: db}, nil
}

func (s *store) Close() error { return s.db.Close() }

func (s *store) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		return err
	}
	if c.Name == "" || len(c.Name) > bbolt.MaxKeySize {
		return errors.New("the name is empty or too long")
	}

	switch c.Op {
	case "add":
		s.update(entry, func(b *bbolt.Bucket) error { return put(b, c.Name, get(b, c.Name)+c.Amount) })
	case "delete":
		s.update(entry, func(b *bbolt.Bucket) error { return b.Delete([]byte(c.Name)) })
	default:
		return fmt.Errorf("unknown operation %q", c.Op)
	}
	return nil
}

// update commits a change and the index of its entry, unless the database had them before a restart.
func (s *store) update(entry *raft.Log, change func(*bbolt.Bucket) error) {
	s.commit(func(b *bbolt.Bucket) error {
		if entry.Index <= b.Sequence() {
			return nil
		}
		return change(b)
	})

	// The bug: a process that dies here has the change, but not its index.
	s.commit(func(b *bbolt.Bucket) error { return b.SetSequence(max(b.Sequence(), entry.Index)) })
}

// commit runs one transaction.
func (s *store) commit(write func(*bbolt.Bucket) error) {
	err := s.db.Update(func(tx *bbolt.Tx) error { return write(tx.Bucket(bucket)) })
	if err != nil {
		panic(err) // the other replicas have applied the entry, so this one must not go on without it
	}
}

func get(b *bbolt.Bucket, name string) uint64 {
	n, _ := binary.Uvarint(b.Get([]byte(name))) // a missing counter is 0
	return n
}

func put(b *bbolt.Bucket, name string, n uint64) error {
	return b.Put([]byte(name), binary.AppendUvarint(nil, n))
}

// Snapshot copies the counters, since Raft applies further entries while it persists them.
func (s *store) Snapshot() (raft.FSMSnapshot, error) {
	saved := &snapshot{Counters: map[string]uint64{}}
	err := s.db.View(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket)
		saved.Index = b.Sequence()
		return b.ForEach(func(name, _ []byte) error {
			saved.Counters[string(name)] = get(b, string(name))
			return nil
		})
	})
	return saved, err
}

// Restore replaces the bucket in one transaction, so a crash leaves either the old state or the new one.
func (s *store) Restore(r io.ReadCloser) error {
	var saved snapshot
	if err := json.NewDecoder(r).Decode(&saved); err != nil {
		return err
	}

	return s.db.Update(func(tx *bbolt.Tx) error {
		if err := tx.DeleteBucket(bucket); err != nil {
			return err
		}
		b, err := tx.CreateBucket(bucket)
		if err != nil {
			return err
		}
		for name, n := range saved.Counters {
			if err := put(b, name, n); err != nil {
				return err
			}
		}
		return b.SetSequence(saved.Index)
	})
}

type snapshot struct {
	Index    uint64
	Counters map[string]uint64
}

func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	if err := json.NewEncoder(sink).Encode(s); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (*snapshot) Release() {}

// Package ondisk has a raft.FSM on bbolt, which only the host can run. It is here, and not in the testdata of package
// gobuild, because it needs the dependencies of the main module.
package ondisk

import (
	"encoding/json"
	"errors"
	"io"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
)

type command struct{ Op, Key, Value string }

type store struct{ db *bbolt.DB }

func (s *store) Apply(entry *raft.Log) any {
	var c command
	if err := json.Unmarshal(entry.Data, &c); err != nil {
		return err
	}

	switch c.Op {
	case "set":
		if c.Key == "" {
			return errors.New("no key")
		}
		return s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(nil).Put([]byte(c.Key), []byte(c.Value)) })
	case "delete":
		return s.db.Update(func(tx *bbolt.Tx) error { return tx.Bucket(nil).Delete([]byte(c.Key)) })
	}
	return nil
}

func (s *store) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }

func (s *store) Restore(io.ReadCloser) error { return errors.ErrUnsupported }

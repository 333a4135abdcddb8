// Package public tests state machines that are built on other people's databases and containers, and those of public programs.
package public

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/btree"
	"github.com/hashicorp/go-memdb"
	"github.com/hashicorp/raft"
	tidwall "github.com/tidwall/btree"
	"go.etcd.io/bbolt"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

func command(r *rand.Rand) []byte {
	if r.IntN(4) == 0 {
		return fmt.Appendf(nil, "delete k%03d", r.IntN(150))
	}
	return fmt.Appendf(nil, "set k%03d v%d", r.IntN(150), r.IntN(4))
}

// record is what all machines of this file hold.
type record struct {
	Key, Value string
	Index      uint64
}

func parse(l *raft.Log) (r record, remove bool) {
	words := strings.Fields(string(l.Data))
	r = record{Key: words[1], Index: l.Index}
	if words[0] == "set" {
		r.Value = words[2]
	}
	return r, words[0] == "delete"
}

type bytesOf []byte

func (b bytesOf) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(b); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (bytesOf) Release() {}

var machines = map[string]func(testing.TB) raft.FSM{
	"google/btree":         func(testing.TB) raft.FSM { return newGoogle() },
	"tidwall/btree":        func(testing.TB) raft.FSM { return &tidwallMachine{} },
	"go-memdb, radix tree": func(testing.TB) raft.FSM { return newMemDB() },
	"bbolt":                newBolt,
	"SQLite in memory":     newSQLite,
}

// TestDatabasesAndContainers: none of these correct machines is accused.
func TestDatabasesAndContainers(t *testing.T) {
	for name, machine := range machines {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fsmtest.Run(t, fsmtest.Options{New: machine, Command: command})
		})
	}
}

type googleMachine struct{ tree *btree.BTreeG[record] }

func newGoogle() *googleMachine {
	return &googleMachine{btree.NewG(2, func(a, b record) bool { return a.Key < b.Key })}
}

func (m *googleMachine) Apply(l *raft.Log) any {
	r, remove := parse(l)
	if remove {
		before, _ := m.tree.Delete(r)
		return before
	}
	before, _ := m.tree.ReplaceOrInsert(r)
	return before
}

func (m *googleMachine) Snapshot() (raft.FSMSnapshot, error) {
	var all []record
	m.tree.Ascend(func(r record) bool { all = append(all, r); return true })
	text, err := json.Marshal(all)
	return bytesOf(text), err
}

func (m *googleMachine) Restore(from io.ReadCloser) error {
	var all []record
	err := json.NewDecoder(from).Decode(&all)
	m.tree = newGoogle().tree
	for _, r := range all {
		m.tree.ReplaceOrInsert(r)
	}
	return err
}

type tidwallMachine struct{ tree tidwall.Map[string, record] }

func (m *tidwallMachine) Apply(l *raft.Log) any {
	r, remove := parse(l)
	if remove {
		_, ok := m.tree.Delete(r.Key)
		return ok
	}
	m.tree.Set(r.Key, r)
	return m.tree.Len()
}

func (m *tidwallMachine) Snapshot() (raft.FSMSnapshot, error) {
	text, err := json.Marshal(m.tree.Values())
	return bytesOf(text), err
}

func (m *tidwallMachine) Restore(from io.ReadCloser) error {
	var all []record
	err := json.NewDecoder(from).Decode(&all)
	m.tree.Clear()
	for _, r := range all {
		m.tree.Set(r.Key, r)
	}
	return err
}

type memdbMachine struct{ db *memdb.MemDB }

func newMemDB() *memdbMachine {
	db, err := memdb.NewMemDB(&memdb.DBSchema{Tables: map[string]*memdb.TableSchema{"records": {Name: "records", Indexes: map[string]*memdb.IndexSchema{
		"id":    {Name: "id", Unique: true, Indexer: &memdb.StringFieldIndex{Field: "Key"}},
		"value": {Name: "value", Indexer: &memdb.StringFieldIndex{Field: "Value"}},
	}}}})
	if err != nil {
		panic(err)
	}
	return &memdbMachine{db}
}

func (m *memdbMachine) Apply(l *raft.Log) any {
	txn := m.db.Txn(true)
	defer txn.Commit()
	r, remove := parse(l)
	if remove {
		n, err := txn.DeleteAll("records", "id", r.Key)
		return fmt.Sprint(n, err)
	}
	return txn.Insert("records", &r)
}

// memdbSnapshot is read concurrently with commands. Its transaction sees a consistent state.
type memdbSnapshot struct{ txn *memdb.Txn }

func (m *memdbMachine) Snapshot() (raft.FSMSnapshot, error) {
	return memdbSnapshot{m.db.Txn(false)}, nil
}

func (s memdbSnapshot) Persist(sink raft.SnapshotSink) error {
	all, err := s.txn.Get("records", "id")
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	for r := all.Next(); r != nil; r = all.Next() {
		if err := json.NewEncoder(sink).Encode(r); err != nil {
			return errors.Join(err, sink.Cancel())
		}
	}
	return sink.Close()
}

func (s memdbSnapshot) Release() { s.txn.Abort() }

func (m *memdbMachine) Restore(from io.ReadCloser) error {
	fresh := newMemDB()
	txn := fresh.db.Txn(true)
	for decoder := json.NewDecoder(from); ; {
		r := &record{}
		if err := decoder.Decode(r); err == io.EOF {
			break
		} else if err != nil {
			return err
		}
		if err := txn.Insert("records", r); err != nil {
			return err
		}
	}
	txn.Commit()
	m.db = fresh.db
	return nil
}

// boltMachine has its state in a file, and sends the file as the snapshot.
type boltMachine struct {
	path string
	db   *bbolt.DB
}

func newBolt(t testing.TB) raft.FSM {
	m := &boltMachine{path: filepath.Join(t.TempDir(), "state.db")}
	if err := m.open(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.db.Close() })
	return m
}

func (m *boltMachine) open() (err error) {
	if m.db, err = bbolt.Open(m.path, 0o600, &bbolt.Options{NoSync: true, NoFreelistSync: true}); err != nil {
		return err
	}
	return m.db.Update(func(tx *bbolt.Tx) error {
		_, err := tx.CreateBucketIfNotExists([]byte("records"))
		return err
	})
}

func (m *boltMachine) Apply(l *raft.Log) any {
	return m.db.Update(func(tx *bbolt.Tx) error {
		r, remove := parse(l)
		if remove {
			return tx.Bucket([]byte("records")).Delete([]byte(r.Key))
		}
		return tx.Bucket([]byte("records")).Put([]byte(r.Key), []byte(r.Value))
	})
}

type boltSnapshot struct{ tx *bbolt.Tx }

func (m *boltMachine) Snapshot() (raft.FSMSnapshot, error) {
	tx, err := m.db.Begin(false)
	return boltSnapshot{tx}, err
}

func (s boltSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := s.tx.WriteTo(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (s boltSnapshot) Release() { _ = s.tx.Rollback() }

func (m *boltMachine) Restore(from io.ReadCloser) error {
	if err := m.db.Close(); err != nil {
		return err
	}
	all, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	if err := os.WriteFile(m.path, all, 0o600); err != nil {
		return err
	}
	return m.open()
}

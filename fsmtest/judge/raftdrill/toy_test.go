package raftdrill_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine"
)

// TestLockstepMachine serves the toy that the working directory names. The other tests start this binary for it. It
// lacks the hooks of the standard library, so a test of cmd/cluster covers the clock.
func TestLockstepMachine(t *testing.T) {
	dir, err := os.Getwd()
	must(t, err)
	const module = "github.com/lockstep-raft/lockstep"
	machine.Serve(t, machine.Setup{New: func(t *testing.T) any { return newToy(t, filepath.Base(dir), "node1") },
		Rule: image.Rule{Modules: []string{module}, Package: module + "/fsmtest/judge/raftdrill_test"}})
}

// toy is a correct store of counters, apart from one trait.
type toy struct {
	trait string
	Data  toyData
	// No snapshot has these.
	applied, pid int
	db           *bolt.DB
	file         string
	// hidden holds a pointer that no image follows.
	hidden any
}

type toyData struct {
	Counts  map[string]int
	Queue   []string
	Writer  string
	Last    time.Time
	Members uint64
	NextID  int
}

func newToy(t *testing.T, trait, name string) raft.FSM {
	m := &toy{trait: trait, pid: os.Getpid(), Data: toyData{Counts: map[string]int{}}}
	switch trait {
	case "names-writer":
		m.Data.Writer = name
	case "own-key":
		m.Data.Counts[fmt.Sprint(m.pid)] = 1
	case "raw-memory":
		m.hidden = reflect.ValueOf(new(int)).UnsafePointer()
	case "denied-at-start":
		if os.WriteFile("settings", nil, 0o600) != nil {
			m.trait = "panics"
		}
	case "batching":
		return batchingToy{m}
	case "drains", "drains-and-fails":
		return drainingToy{m}
	case "drains-local":
		return &queueToy{toy: m, queue: []int{1}}
	case "drains-file":
		path := filepath.Join(t.TempDir(), "queue")
		must(t, os.WriteFile(path, []byte("1"), 0o600))
		return fileQueueToy{m, path}
	case "only-reads":
		return readingToy{m}
	case "members":
		return configuredToy{m}
	case "file":
		m.file = filepath.Join(t.TempDir(), "state")
	case "bolt":
		var err error
		m.db, err = bolt.Open(filepath.Join(t.TempDir(), "db"), 0o600, &bolt.Options{NoSync: true})
		must(t, err)
		t.Cleanup(func() { m.db.Close() })
	}
	return m
}

func (m *toy) Apply(l *raft.Log) any {
	key := string(l.Data)
	switch {
	case m.trait == "refuses", m.trait == "other-program", m.trait == "refuses-most" && l.Index%3 != 0:
		return errors.New("no " + key)
	case m.trait == "ignores":
		return nil
	case key == "", key == "uncommitted", m.trait == "panics" && l.Index == 33:
		panic(key)
	case m.trait == "exits" && l.Index == 33:
		fmt.Println(key)
		os.Exit(1)
	case m.trait == "denied-quietly":
		_ = os.WriteFile(key, nil, 0o600)
	case m.trait == "forgets", m.trait == "raw-memory":
		m.Data.NextID++
		m.Data.Counts[key] = 1
		return nil
	case m.trait == "denied":
		check(os.WriteFile(key, nil, 0o600))
	}

	m.load()
	defer m.store()
	m.applied++
	m.Data.Last = l.AppendedAt
	switch m.trait {
	case "own-key":
		m.Data.Counts[fmt.Sprint(l.Index)] = 1
	case "idempotent":
		m.Data.Counts[key] = int(l.Index)
	case "pid":
		m.Data.Counts[key] = m.pid
	case "queue":
		m.Data.Queue = append(m.Data.Queue, key)
	case "reads-unsaved":
		m.Data.Counts[key]++
		if l.Index == 33 {
			m.Data.NextID = m.applied
		}
	case "timed", "timed-and-more":
		m.Data.Counts[key]++
		if m.trait == "timed-and-more" && l.Index == 33 {
			return m.pid
		}
		return time.Duration(m.pid)
	default:
		m.Data.Counts[key]++
	}
	return nil
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// store moves the counters to the disk, if the toy has one, and load gets them back.
func (m *toy) store() {
	if m.file != "" {
		data, err := json.Marshal(m.Data.Counts)
		check(cmp.Or(err, os.WriteFile(m.file, data, 0o600)))
		clear(m.Data.Counts)
	}
	if m.db != nil {
		check(m.db.Update(func(tx *bolt.Tx) error {
			for key, n := range m.Data.Counts {
				b, err := tx.CreateBucketIfNotExists([]byte(key))
				check(cmp.Or(err, b.Put([]byte("n"), []byte{byte(n)})))
			}
			return nil
		}))
		clear(m.Data.Counts)
	}
}

func (m *toy) load() {
	if data, err := os.ReadFile(m.file); err == nil {
		check(json.Unmarshal(data, &m.Data.Counts))
	}
	if m.db != nil {
		check(m.db.View(func(tx *bolt.Tx) error {
			return tx.ForEach(func(key []byte, b *bolt.Bucket) error {
				m.Data.Counts[string(key)] = int(b.Get([]byte("n"))[0])
				return nil
			})
		}))
	}
}

func (m *toy) Snapshot() (raft.FSMSnapshot, error) {
	if m.trait == "no-snapshots" {
		return nil, errors.New("unsupported")
	}
	m.load()
	defer m.store()
	saved := m.Data
	if m.file != "" {
		saved.Last = saved.Last.UTC()
	}
	data, err := json.Marshal(saved)
	return toySnapshot(data), err
}

func (m *toy) Restore(r io.ReadCloser) error {
	if m.trait == "reads-nothing" {
		return nil
	}
	data, err := io.ReadAll(r.(raft.ReadCloserWrapper).WrappedReadCloser())
	switch m.trait {
	case "cannot-restore", "other-program":
		return fmt.Errorf("invalid %s", data)
	case "ignores":
		return nil
	case "forgets", "raw-memory":
		defer func() { m.Data.NextID = 0 }()
	case "own-row":
		defer func() { m.Data.Counts["instance"] = m.pid }()
	case "own-key":
		clear(m.Data.Counts)
	case "drops":
		defer clear(m.Data.Counts)
	}
	defer m.store()
	return cmp.Or(err, json.Unmarshal(data, &m.Data))
}

func (m *toy) InvariantSmall() error {
	if m.trait == "invariant" {
		return fmt.Errorf("too large: %v", m.Data.Counts)
	}
	return nil
}

// drainingToy has an invariant that destroys what the next one checks.
type drainingToy struct{ *toy }

func (m drainingToy) InvariantDrains() bool {
	clear(m.Data.Counts)
	return true
}

func (m drainingToy) InvariantSmall() bool {
	wantsNone := m.trait == "drains-and-fails"
	return wantsNone == (len(m.Data.Counts) == 0)
}

// queueToy has an invariant that hides the failure of the next one, in a local field.
type queueToy struct {
	*toy
	queue []int `lockstep:"-"`
}

func (m *queueToy) InvariantDrains() bool {
	m.queue = nil
	return true
}

func (m *queueToy) InvariantSmall() bool { return len(m.queue) == 0 }

// fileQueueToy is like queueToy, with a file that keeps its size.
type fileQueueToy struct {
	*toy
	path string
}

func (m fileQueueToy) InvariantDrains() error { return os.WriteFile(m.path, []byte("0"), 0o600) }

func (m fileQueueToy) InvariantSmall() bool {
	length, err := os.ReadFile(m.path)
	return err == nil && string(length) == "0"
}

// readingToy has invariants that leave the state alone, and hold only if they share a process.
type readingToy struct{ *toy }

var hasCalledFirst bool

func (readingToy) InvariantFirst() bool {
	hasCalledFirst = true
	return true
}

func (readingToy) InvariantSecond() bool { return hasCalledFirst }

type toySnapshot []byte

func (s toySnapshot) Persist(sink raft.SnapshotSink) error {
	_, err := sink.Write(s)
	return cmp.Or(err, sink.Close(), sink.Cancel())
}

func (toySnapshot) Release() {}

type configuredToy struct{ *toy }

func (m configuredToy) StoreConfiguration(index uint64, c raft.Configuration) {
	m.Data.Members += index * uint64(len(c.Servers))
}

type batchingToy struct{ *toy }

func (batchingToy) Apply(*raft.Log) any { panic("raft calls only ApplyBatch") }

func (m batchingToy) ApplyBatch(logs []*raft.Log) []any {
	for _, l := range logs {
		if l.Type == raft.LogConfiguration {
			m.Data.Members += l.Index
		} else {
			m.toy.Apply(l)
		}
	}
	return make([]any, len(logs))
}

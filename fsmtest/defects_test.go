package fsmtest_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

func (m *toy) init() { *m = toy{state: newToy().state, byValue: map[string]int{}} }

// set changes the state of a toy in a defect's way.
func (m *toy) set(key, value string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.do([]string{"set", key, value})
}

type clockMachine struct{ toy }

func (m *clockMachine) Apply(l *raft.Log) any {
	m.set("last", fmt.Sprint(time.Now().UnixNano()))
	return m.toy.Apply(l)
}

type secondsMachine struct{ toy }

func (m *secondsMachine) Apply(l *raft.Log) any {
	m.set("day", time.Now().Format(time.DateOnly))
	return m.toy.Apply(l)
}

// timeoutMachine frees a lock that its owner has not renewed for a minute.
type timeoutMachine struct {
	toy
	since time.Time
}

func (m *timeoutMachine) init() {
	m.toy.init()
	m.since = time.Now()
}

func (m *timeoutMachine) Apply(l *raft.Log) any {
	if time.Since(m.since) > time.Minute {
		m.mu.Lock()
		m.do([]string{"delete", "k1"})
		m.mu.Unlock()
	}
	m.since = time.Now()
	return m.toy.Apply(l)
}

type orderMachine struct{ toy }

func (m *orderMachine) Apply(l *raft.Log) any {
	answer := m.toy.Apply(l)
	if _, ok := answer.([]string); ok {
		var keys []string
		for key := range m.state.Data {
			keys = append(keys, key)
		}
		return keys
	}
	return answer
}

// bytesMachine writes a line for each key, in the order of the map.
type bytesMachine struct{ toy }

func (m *bytesMachine) Snapshot() (raft.FSMSnapshot, error) {
	text := fmt.Appendln(nil, m.state.Applied, m.state.Index)
	for key, value := range m.state.Data {
		text = fmt.Appendln(text, key, value)
	}
	return written(text), nil
}

func (m *bytesMachine) Restore(from io.ReadCloser) error {
	text, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	m.init()
	for i, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
		if i == 0 {
			_, err = fmt.Sscan(line, &m.state.Applied, &m.state.Index)
		} else if words := strings.Fields(line); len(words) == 2 {
			m.set(words[0], words[1])
		}
	}
	return err
}

type sumMachine struct{ toy }

func (m *sumMachine) Apply(l *raft.Log) any {
	m.toy.Apply(l)
	sum := 0.0
	for key := range m.state.Data {
		sum += 1 / float64(key[len(key)-1])
	}
	return sum
}

type randomMachine struct{ toy }

func (m *randomMachine) Apply(l *raft.Log) any {
	m.set("id", fmt.Sprintf("%08x", rand.Uint32()))
	return m.toy.Apply(l)
}

type addressMachine struct{ toy }

func (m *addressMachine) Apply(l *raft.Log) any {
	if err, ok := m.toy.Apply(l).(error); ok {
		return fmt.Errorf("%w in %p", err, m)
	}
	return nil
}

type counterMachine struct {
	toy
	deleted int
}

func (m *counterMachine) Apply(l *raft.Log) any {
	if strings.HasPrefix(string(l.Data), "delete") {
		m.deleted++
	}
	return m.toy.Apply(l)
}

type tableMachine struct {
	toy
	writers map[string]uint64
}

func (m *tableMachine) Apply(l *raft.Log) any {
	if words := strings.Fields(string(l.Data)); words[0] == "set" {
		if m.writers == nil {
			m.writers = map[string]uint64{}
		}
		m.writers[words[1]] = l.Index
	}
	return m.toy.Apply(l)
}

// reindexMachine gives all keys the index of the restored snapshot, as Consul 1.8.0 did.
type reindexMachine struct {
	toy
	changed map[string]uint64
}

func (m *reindexMachine) Apply(l *raft.Log) any {
	if m.changed == nil {
		m.changed = map[string]uint64{}
	}
	if words := strings.Fields(string(l.Data)); words[0] == "set" {
		m.changed[words[1]] = l.Index
	} else if words[0] == "delete" {
		delete(m.changed, words[1])
	}
	return m.toy.Apply(l)
}

func (m *reindexMachine) Restore(from io.ReadCloser) error {
	err := m.toy.Restore(from)
	m.changed = map[string]uint64{}
	for key := range m.state.Data {
		m.changed[key] = m.state.Index
	}
	return err
}

// floatsMachine has numbers in an interface: JSON brings them back as another type.
type floatsMachine struct {
	toy
	values map[string]any
}

func (m *floatsMachine) Apply(l *raft.Log) any {
	if m.values == nil {
		m.values = map[string]any{}
	}
	m.values["size"] = len(l.Data)
	return m.toy.Apply(l)
}

func (m *floatsMachine) Snapshot() (raft.FSMSnapshot, error) {
	text, err := json.Marshal([]any{m.state, m.values})
	return written(text), err
}

func (m *floatsMachine) Restore(from io.ReadCloser) error {
	m.init()
	m.values = nil
	if err := json.NewDecoder(from).Decode(&[]any{&m.state, &m.values}); err != nil {
		return err
	}
	for _, value := range m.state.Data {
		m.byValue[value]++
	}
	return nil
}

// nilMapMachine restores an empty map as nil, and then writes to it.
type nilMapMachine struct{ toy }

func (m *nilMapMachine) Restore(from io.ReadCloser) error {
	err := m.toy.Restore(from)
	if len(m.state.Data) == 0 {
		m.state.Data = nil
	}
	return err
}

type mergeMachine struct{ toy }

func (m *mergeMachine) Restore(from io.ReadCloser) error {
	before := m.state.Data
	err := m.toy.Restore(from)
	for key, value := range before {
		if _, ok := m.state.Data[key]; !ok {
			m.set(key, value)
		}
	}
	return err
}

// readMachine assumes that one Read returns the whole snapshot.
type readMachine struct{ toy }

func (m *readMachine) Restore(from io.ReadCloser) error {
	text := make([]byte, 1<<16)
	n, err := from.Read(text)
	if err != nil {
		return err
	}
	return m.toy.Restore(io.NopCloser(strings.NewReader(string(text[:n]))))
}

// lateReadMachine reads the snapshot when the first command comes.
type lateReadMachine struct {
	toy
	from io.ReadCloser
}

func (m *lateReadMachine) Restore(from io.ReadCloser) error {
	m.from = from
	return nil
}

func (m *lateReadMachine) Apply(l *raft.Log) any {
	if m.from != nil {
		if err := m.toy.Restore(m.from); err != nil {
			return err
		}
		m.from = nil
	}
	return m.toy.Apply(l)
}

// lazily is a snapshot that is written from what it points to.
type lazily struct{ text func() ([]byte, error) }

func (s lazily) Persist(sink raft.SnapshotSink) error {
	text, err := s.text()
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return written(text).Persist(sink)
}

func (lazily) Release() {}

type sharedMachine struct{ toy }

func (m *sharedMachine) Snapshot() (raft.FSMSnapshot, error) {
	state := m.state // its map is the machine's
	return lazily{func() ([]byte, error) { return json.Marshal(state) }}, nil
}

// recordsMachine copies its map, but not the records that the map points to.
type recordsMachine struct{ records map[string]*record }

type record struct{ Value, Writes string }

func (m *recordsMachine) init() { m.records = map[string]*record{} }

func (m *recordsMachine) Apply(l *raft.Log) any {
	if words := strings.Fields(string(l.Data)); words[0] == "set" {
		if m.records[words[1]] == nil {
			m.records[words[1]] = &record{}
		}
		m.records[words[1]].Value = words[2]
		m.records[words[1]].Writes += "."
	}
	return nil
}

func (m *recordsMachine) Snapshot() (raft.FSMSnapshot, error) {
	copied := map[string]*record{}
	for key, r := range m.records {
		copied[key] = r
	}
	return lazily{func() ([]byte, error) { return json.Marshal(copied) }}, nil
}

func (m *recordsMachine) Restore(from io.ReadCloser) error {
	m.init()
	return json.NewDecoder(from).Decode(&m.records)
}

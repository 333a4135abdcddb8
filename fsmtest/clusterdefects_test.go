package fsmtest_test

import (
	"encoding/json"
	"io"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// These machines fail only where a replica is sent a snapshot while it writes one, or has written one.

// table is a map from keys to values. Its commands are "set k v"; all others do nothing.
type table struct {
	mu   sync.Mutex
	Data map[string]string
}

func (m *table) init() { m.Data = map[string]string{} }

func (m *table) load(from io.Reader) error {
	m.Data = map[string]string{}
	return json.NewDecoder(from).Decode(&m.Data)
}

func persisted(to raft.SnapshotSink, data map[string]string) error {
	text, err := json.Marshal(data)
	if err != nil {
		return err
	}
	return written(text).Persist(to)
}

// overlayMachine keeps what is written during a snapshot apart. Restore forgets to drop that.
type overlayMachine struct {
	table
	Later map[string]string // nil: no snapshot is open
}

func (m *overlayMachine) Apply(l *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	if words := strings.Fields(string(l.Data)); words[0] == "set" {
		if m.Later != nil {
			m.Later[words[1]] = words[2]
		} else {
			m.Data[words[1]] = words[2]
		}
	}
	return nil
}

func (m *overlayMachine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Later = map[string]string{}
	return overlaySnapshot{m, m.Data}, nil
}

func (m *overlayMachine) Restore(from io.ReadCloser) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.load(from)
}

type overlaySnapshot struct {
	m    *overlayMachine
	data map[string]string
}

func (s overlaySnapshot) Persist(to raft.SnapshotSink) error { return persisted(to, s.data) }

func (s overlaySnapshot) Release() {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	maps.Copy(s.m.Data, s.m.Later)
	s.m.Later = nil
}

// beforeMachine saves overwritten values for an open snapshot. Restore overwrites everything without doing that.
type beforeMachine struct {
	table
	open *beforeSnapshot
}

type beforeSnapshot struct {
	m      *beforeMachine
	before map[string]*string // nil: there was no such key
}

func (m *beforeMachine) Apply(l *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	if words := strings.Fields(string(l.Data)); words[0] == "set" {
		if m.open != nil {
			if _, known := m.open.before[words[1]]; !known {
				m.open.before[words[1]] = nil
				if old, ok := m.Data[words[1]]; ok {
					m.open.before[words[1]] = &old
				}
			}
		}
		m.Data[words[1]] = words[2]
	}
	return nil
}

func (m *beforeMachine) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.open = &beforeSnapshot{m, map[string]*string{}}
	return m.open, nil
}

func (m *beforeMachine) Restore(from io.ReadCloser) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.load(from)
}

func (s *beforeSnapshot) Persist(to raft.SnapshotSink) error {
	s.m.mu.Lock()
	data := maps.Clone(s.m.Data)
	for key, old := range s.before {
		if delete(data, key); old != nil {
			data[key] = *old
		}
	}
	s.m.mu.Unlock()
	return persisted(to, data)
}

func (s *beforeSnapshot) Release() {
	s.m.mu.Lock()
	defer s.m.mu.Unlock()
	s.m.open = nil
}

// againMachine reuses the last snapshot's bytes if no command came since. Restore forgets to invalidate them.
type againMachine struct {
	toy
	last written
}

func (m *againMachine) Apply(l *raft.Log) any {
	m.last = nil
	return m.toy.Apply(l)
}

func (m *againMachine) Snapshot() (raft.FSMSnapshot, error) {
	if m.last == nil {
		text, err := json.Marshal(m.state)
		if err != nil {
			return nil, err
		}
		m.last = text
	}
	return m.last, nil
}

// graceMachine gives restored entries a grace period of one minute on the local clock.
type graceMachine struct {
	toy
	until time.Time
}

func (m *graceMachine) Apply(l *raft.Log) any {
	if !m.until.IsZero() && time.Now().After(m.until) {
		clear(m.state.Data)
		clear(m.byValue)
		m.until = time.Time{}
	}
	return m.toy.Apply(l)
}

func (m *graceMachine) Restore(from io.ReadCloser) error {
	m.until = time.Now().Add(time.Minute)
	return m.toy.Restore(from)
}

func TestDefectsThatOnlyAClusterShows(t *testing.T) {
	longtest.Require(t, "needs clusters")
	for name, p := range map[string]struct {
		machine func(testing.TB) raft.FSM
		says    string
	}{
		"overlay outlives Restore":         {plain[overlayMachine], "in a simulated cluster, a replica comes to another state"},
		"snapshot holds what was restored": {plain[beforeMachine], "in a simulated cluster, a snapshot holds another state"},
		"old snapshot written again":       {plain[againMachine], "in a simulated cluster"},
		"time-out since Restore":           {plain[graceMachine], "the clock of n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			heard := &recorder{TB: t}
			fsmtest.Run(heard, fsmtest.Options{New: p.machine, Command: toyCommand, Seeds: 12})
			reported := strings.Join(heard.failures, "\n")
			if len(heard.failures) != 1 || !strings.Contains(reported, p.says) {
				t.Errorf("no report says %q:\n%s", p.says, reported)
			} else {
				t.Log(reported)
			}
		})
	}
}

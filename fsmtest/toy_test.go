package fsmtest_test

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// toy is a correct machine: a map with an index of values, a sum and a counter. The planted defects of this folder each change one thing.
type toy struct {
	mu      sync.RWMutex
	state   toyState
	byValue map[string]int // how many keys have a value; computed anew by Restore
}

type toyState struct {
	Data    map[string]string
	Applied int
	Index   uint64
}

func newToy() *toy {
	return &toy{state: toyState{Data: map[string]string{}}, byValue: map[string]int{}}
}

// toyCommand generates "set k v", "delete k", "keys" or "count v".
func toyCommand(r *rand.Rand) []byte {
	key, value := fmt.Sprintf("k%d", r.IntN(8)), fmt.Sprintf("v%d", r.IntN(4))
	switch r.IntN(8) {
	case 0:
		return []byte("delete " + key)
	case 1:
		return []byte("keys")
	case 2:
		return []byte("count " + value)
	}
	return []byte("set " + key + " " + value)
}

func (m *toy) Apply(l *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.Applied++
	m.state.Index = l.Index
	return m.do(strings.Fields(string(l.Data)))
}

func (m *toy) do(words []string) any {
	switch words[0] {
	case "set":
		m.unset(words[1])
		m.state.Data[words[1]] = words[2]
		m.byValue[words[2]]++
		return nil
	case "delete":
		if _, ok := m.state.Data[words[1]]; !ok {
			return fmt.Errorf("there is no key %q", words[1])
		}
		m.unset(words[1])
		return nil
	case "keys":
		keys := make([]string, 0, len(m.state.Data))
		for key := range m.state.Data {
			keys = append(keys, key)
		}
		slices.Sort(keys)
		return keys
	case "count":
		return m.byValue[words[1]]
	}
	return fmt.Errorf("unknown command %q", words[0])
}

func (m *toy) get(key string) string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Data[key]
}

func (m *toy) unset(key string) {
	if value, ok := m.state.Data[key]; ok {
		if m.byValue[value]--; m.byValue[value] == 0 {
			delete(m.byValue, value)
		}
		delete(m.state.Data, key)
	}
}

func (m *toy) Snapshot() (raft.FSMSnapshot, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	text, err := json.Marshal(m.state)
	return written(text), err
}

func (m *toy) Restore(from io.ReadCloser) error {
	fresh := newToy()
	if err := json.NewDecoder(from).Decode(&fresh.state); err != nil {
		return err
	}
	for _, value := range fresh.state.Data {
		fresh.byValue[value]++
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.byValue = fresh.state, fresh.byValue
	return nil
}

// written is a snapshot whose bytes are known when it is taken.
type written []byte

func (s written) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}

func (written) Release() {}

// recorder is a fake test that records failures instead of failing.
type recorder struct {
	testing.TB
	failures, notes []string
	log             string // all else
}

func (r *recorder) Helper()           {}
func (r *recorder) Failed() bool      { return len(r.failures) > 0 }
func (r *recorder) Error(args ...any) { r.failures = append(r.failures, fmt.Sprint(args...)) }

func (r *recorder) Log(args ...any) {
	if text := fmt.Sprint(args...); strings.HasPrefix(text, "note: ") {
		r.notes = append(r.notes, text)
	} else {
		r.log += text + "\n"
		r.TB.Log(text)
	}
}

func (r *recorder) Logf(format string, args ...any) { r.Log(fmt.Sprintf(format, args...)) }

package fsmtest_test

import (
	"bytes"
	"container/heap"
	"container/list"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

type correctMachine struct{ toy }

// garbageMachine has a goroutine that cleans up what clients no longer need, and counts that.
type garbageMachine struct {
	toy
	started time.Time
	passes  int
	waiting map[string]chan struct{}
}

func newGarbage(t testing.TB) raft.FSM {
	m := &garbageMachine{started: time.Now(), waiting: map[string]chan struct{}{}}
	m.toy.init()
	quit, done := make(chan struct{}), make(chan struct{})
	t.Cleanup(func() { close(quit); <-done })
	go func() {
		defer close(done)
		for every := time.NewTimer(2 * time.Millisecond); ; {
			select {
			case <-quit:
				every.Stop()
				return
			case <-every.C:
				every.Reset(min(max(2*time.Millisecond, time.Since(m.started)/8), time.Second)) // hours of virtual time stay cheap
				m.mu.Lock()
				m.passes++
				m.waiting[fmt.Sprint(m.passes%5)] = make(chan struct{})
				m.mu.Unlock()
			}
		}
	}()
	return m
}

type batchesMachine struct{ toy }

func (m *batchesMachine) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand {
			answers[i] = m.Apply(l)
		}
	}
	return answers
}

// sharedMapMachine can be read without a lock.
type sharedMapMachine struct {
	data    sync.Map
	applied atomic.Uint64
	last    atomic.Pointer[string]
}

func (m *sharedMapMachine) init() {}

func (m *sharedMapMachine) Apply(l *raft.Log) any {
	m.applied.Add(1)
	words := strings.Fields(string(l.Data))
	m.last.Store(&words[0])
	switch words[0] {
	case "set":
		before, _ := m.data.Swap(words[1], words[2])
		return before
	case "delete":
		m.data.Delete(words[1])
	}
	return nil
}

type sharedMapState struct {
	Applied uint64
	Last    *string
	Data    map[string]string
}

func (m *sharedMapMachine) Snapshot() (raft.FSMSnapshot, error) {
	state := sharedMapState{m.applied.Load(), m.last.Load(), map[string]string{}}
	m.data.Range(func(key, value any) bool {
		state.Data[key.(string)] = value.(string)
		return true
	})
	text, err := json.Marshal(state)
	return written(text), err
}

func (m *sharedMapMachine) Restore(from io.ReadCloser) error {
	var state sharedMapState
	if err := json.NewDecoder(from).Decode(&state); err != nil {
		return err
	}
	m.data = sync.Map{}
	for key, value := range state.Data {
		m.data.Store(key, value)
	}
	m.applied.Store(state.Applied)
	m.last.Store(state.Last)
	return nil
}

// queueMachine has its values in a list, in the order of their last use, and finds them by a map.
type queueMachine struct {
	order *list.List
	at    map[string]*list.Element
}

func (m *queueMachine) init() { m.order, m.at = list.New(), map[string]*list.Element{} }

func (m *queueMachine) Apply(l *raft.Log) any {
	words := strings.Fields(string(l.Data))
	if words[0] == "set" {
		m.use(words[1])
		if m.order.Len() > 5 {
			delete(m.at, m.order.Remove(m.order.Front()).(string))
		}
	}
	return m.order.Len()
}

func (m *queueMachine) use(key string) {
	if e := m.at[key]; e != nil {
		m.order.MoveToBack(e)
		return
	}
	m.at[key] = m.order.PushBack(key)
}

func (m *queueMachine) Snapshot() (raft.FSMSnapshot, error) {
	var keys []string
	for e := m.order.Front(); e != nil; e = e.Next() {
		keys = append(keys, e.Value.(string))
	}
	text, err := json.Marshal(keys)
	return written(text), err
}

func (m *queueMachine) Restore(from io.ReadCloser) error {
	var keys []string
	err := json.NewDecoder(from).Decode(&keys)
	m.init()
	for _, key := range keys {
		m.use(key)
	}
	return err
}

// heapMachine returns the smallest number first. A heap's layout depends on the insertion order.
type heapMachine struct{ numbers numbers }

type numbers []int

func (n numbers) Len() int           { return len(n) }
func (n numbers) Less(i, j int) bool { return n[i] < n[j] }
func (n numbers) Swap(i, j int)      { n[i], n[j] = n[j], n[i] }
func (n *numbers) Push(x any)        { *n = append(*n, x.(int)) }
func (n *numbers) Pop() any {
	last := (*n)[len(*n)-1]
	*n = (*n)[:len(*n)-1]
	return last
}

func (m *heapMachine) init() {}

func (m *heapMachine) Apply(l *raft.Log) any {
	var a, b int
	fmt.Sscan(string(l.Data), &a, &b)
	if a > 8 && len(m.numbers) > 0 {
		return heap.Pop(&m.numbers)
	}
	heap.Push(&m.numbers, b)
	return nil
}

func (m *heapMachine) Snapshot() (raft.FSMSnapshot, error) {
	all := slices.Clone(m.numbers)
	slices.Sort(all)
	text, err := json.Marshal(all)
	return written(text), err
}

func (m *heapMachine) Restore(from io.ReadCloser) error {
	m.numbers = nil
	return json.NewDecoder(from).Decode(&m.numbers)
}

// graphMachine has people who know each other.
type graphMachine struct{ people map[int]*person }

type person struct {
	id    int
	knows []*person
}

func (m *graphMachine) init() { m.people = map[int]*person{} }

func (m *graphMachine) Apply(l *raft.Log) any {
	var a, b int
	fmt.Sscan(string(l.Data), &a, &b)
	return m.meet(a, b)
}

func (m *graphMachine) meet(a, b int) int {
	for _, id := range []int{a, b} {
		if m.people[id] == nil {
			m.people[id] = &person{id: id}
		}
	}
	m.people[a].knows = append(m.people[a].knows, m.people[b])
	return len(m.people[b].knows)
}

func (m *graphMachine) Snapshot() (raft.FSMSnapshot, error) {
	known := map[int][]int{}
	for id, p := range m.people {
		known[id] = []int{}
		for _, other := range p.knows {
			known[id] = append(known[id], other.id)
		}
	}
	text, err := json.Marshal(known)
	return written(text), err
}

func (m *graphMachine) Restore(from io.ReadCloser) error {
	known := map[int][]int{}
	err := json.NewDecoder(from).Decode(&known)
	m.init()
	for id, others := range known {
		for _, other := range others {
			m.meet(id, other)
		}
	}
	return err
}

// cacheMachine sorts its keys when they are asked for, and then keeps them until they change.
type cacheMachine struct {
	toy
	sortedKeys []string
}

func (m *cacheMachine) Apply(l *raft.Log) any {
	if string(l.Data) == "keys" {
		if m.sortedKeys == nil {
			m.sortedKeys = m.toy.do([]string{"keys"}).([]string)
		}
		return m.sortedKeys
	}
	m.sortedKeys = nil
	return m.toy.Apply(l)
}

func (m *cacheMachine) Restore(from io.ReadCloser) error {
	m.sortedKeys = nil
	return m.toy.Restore(from)
}

// membersMachine keeps the cluster's members, a file and a logger.
type membersMachine struct {
	toy
	log     *log.Logger
	journal *os.File
	path    string
	changed func()
	members struct {
		Index  uint64
		Config raft.Configuration
	}
}

func newMembers(t testing.TB) raft.FSM {
	m := &membersMachine{log: log.New(io.Discard, "", log.LstdFlags), path: filepath.Join(t.TempDir(), "journal"), changed: func() {}}
	m.toy.init()
	var err error
	if m.journal, err = os.Create(m.path); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.journal.Close() })
	return m
}

func (m *membersMachine) StoreConfiguration(index uint64, config raft.Configuration) {
	m.log.Printf("members at %d", index)
	m.members.Index, m.members.Config = index, config
}

func (m *membersMachine) Snapshot() (raft.FSMSnapshot, error) {
	var text bytes.Buffer
	encoder := gob.NewEncoder(&text)
	if err := encoder.Encode(&m.members); err != nil {
		return nil, err
	}
	inner, err := m.toy.Snapshot()
	return written(append(text.Bytes(), inner.(written)...)), err
}

func (m *membersMachine) Restore(from io.ReadCloser) error {
	all, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	rest := bytes.NewReader(all) // gob reads no more than it needs from a ByteReader
	m.members.Config = raft.Configuration{}
	m.members.Index = 0
	if err := gob.NewDecoder(rest).Decode(&m.members); err != nil {
		return err
	}
	return m.toy.Restore(io.NopCloser(rest))
}

// lockingMachine keeps Apply and Restore waiting until its snapshot is released, as bbolt does when its file grows.
type lockingMachine struct{ toy }

type lockedSnapshot struct {
	raft.FSMSnapshot
	unlock func()
}

func (s lockedSnapshot) Release() { s.unlock() }

func (m *lockingMachine) Snapshot() (raft.FSMSnapshot, error) {
	taken, err := m.toy.Snapshot()
	m.mu.RLock()
	return lockedSnapshot{taken, m.mu.RUnlock}, err
}

// Command machine has a raft.FSM with the bug that its constructor names. A command is an operator and a key.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-raft/lockstep/fuzz/twin/testdata/machine/raft"
)

func main() { panic("main has run") }

type Server struct {
	bug     string
	mu      sync.Mutex
	counts  map[string]int64
	due     time.Time
	applied int64
	stats   stats
	flags   struct{ Busy atomic.Bool }
	serial  int64
	cache   map[string]int64
	notes   []string
	buffer  map[string]int64
	latency [2]int
	groups  map[string][]int
	events  chan string
	pending sync.WaitGroup
	once    sync.Once
	message struct{ XXX_sizecache int32 }
	Peer    *int
}

// Only a machine with the bug "counts" sets these, and no snapshot has them.
type stats struct {
	applies, snapshots, restores int64
	last                         time.Time
}

func newServer(bug string) *Server {
	room := 1000
	if bug == "few events" {
		room = 2
	}
	s := &Server{bug: bug, counts: map[string]int64{}, events: make(chan string, room)}
	if bug == "loses its peer" {
		s.Peer = new(int)
	}
	return s
}

func Connect(s *Server, peer *int) { s.Peer = peer }

func (s *Server) Count(key string) int64 { return s.counts[key] }
func (s *Server) Applied() int64         { return s.applied }

type machine Server

var total int

// Snapshots have all of these. Restore brings back users, excused and started, and sets touched anew.
//
//lockstep:drop Main.started
var (
	users, excused   = map[string]int64{}, map[string]int64{}
	started          = time.Now().Unix()
	touched, written int64
)

// Restore brings back session.token. It writes the others only with the bugs "metrics" and "writer".
var (
	session struct{ nonce, token int64 }
	puts    int
	metrics struct{ lastApply, writerStarted int64 }
)

// response has the method Error, which panics after a success.
type response struct {
	count int64
	error
}

func (m *machine) Apply(entry *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	key := string(entry.Data[1:])
	m.applied++
	m.events <- key
	if m.bug == "counts" {
		m.stats.applies++
		m.stats.last = time.Now()
	}

	switch entry.Data[0] {
	case '+':
		m.counts[key]++
	case '=':
		m.counts[key] = int64(entry.Index)
	case '-':
		delete(m.counts, key)
	case '!':
		if m.counts[key]++; m.counts[key] > 1 {
			panic("it exists")
		}
	case '#':
		m.counts[key] = m.applied
	case '@':
		time.NewTimer(time.Second).Stop()
		_ = time.Now()
		m.counts[key] = entry.AppendedAt.UnixNano()
	case '*':
		for first := range m.counts {
			m.counts[first] += 10
			break
		}
	case '$':
		total++
	case '&':
		go m.expire(key)
	case '~':
		time.AfterFunc(time.Minute, func() { m.expire(key) })
	case '>':
		m.pending.Add(1)
		go func() {
			defer m.pending.Done()
			m.events <- key
		}()
	case '%':
		panic(time.Now())
	case 'D':
		m.due = entry.AppendedAt.Truncate(time.Second)
	case 'W':
		return m.due
	case 'H':
		m.counts[key] = int64(m.due.Hour())
	case 'E', 'R':
		r := response{count: m.counts[key]}
		if key == "" {
			r.error = errors.New("no key")
		} else if entry.Data[0] == 'R' {
			r.count = time.Now().Unix()
		}
		return r
	case 'U':
		users[key] = time.Now().Unix()
	case 'S':
		users[key] = started
	case 'u':
		users[key]++
	case 'd':
		delete(users, key)
	case 'X':
		excused[key] = time.Now().Unix()
	case 'V':
		touched, written = time.Now().Unix(), time.Now().Unix()
	case 'k':
		session.nonce = rand.Int64()
	case 'K':
		session.token = rand.Int64()
	case 'P':
		m.counts[key] = 1
		puts++
	case 'M':
		metrics.lastApply = time.Now().Unix()
	case 'B':
		m.flags.Busy.Store(true)
	case 'A':
		return m.stats.applies
	case 'N':
		m.serial = time.Now().Unix()
	case 'C':
		m.cache = map[string]int64{key: time.Now().Unix()}
		m.notes = append(m.notes, key)
	case 'F':
		m.buffer = map[string]int64{key: time.Now().Unix()}
	case 'G':
		m.groups = map[string][]int{key: {}}
	case 'g':
		if members, ok := m.groups[key]; ok {
			m.groups[key] = append(members, 1)
		}
	case 'h':
		m.latency[min(time.Since(time.Now())/time.Millisecond, 1)]++
	case 'O':
		m.stats.last = time.Now()
	case 'L':
		m.flags.Busy.Store(len(m.notes) > 0)
	case 'T':
		return struct {
			Key string
			at  time.Time
		}{key, time.Now()}
	case 'J':
		return json.Unmarshal([]byte(`{"Peer":null}`), m)
	case '?':
		return fmt.Sprint(entry.Index, entry.Term, entry.AppendedAt.Unix())
	}
	return nil
}

func (m *machine) expire(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.counts, key)
}

type snapshot struct {
	machine *machine
	image
}

type image struct {
	Counts  map[string]int64
	Due     int64
	Serial  int64
	Token   int64
	Buffer  map[string]int64
	SavedAt int64

	Users, Excused            map[string]int64
	Started, Touched, Written int64
}

func (m *machine) imageWith(counts map[string]int64) image {
	return image{Counts: counts, Due: m.due.UnixMilli(), Users: maps.Clone(users), Excused: maps.Clone(excused),
		Serial: m.serial, Started: started, Touched: touched, Written: written, Token: session.token,
		Buffer: m.buffer}
}

func (m *machine) Snapshot() (raft.FSMSnapshot, error) {
	m.once.Do(func() { m.message.XXX_sizecache++ }) // neither is state
	switch m.bug {
	case "counts":
		m.stats.snapshots++
	case "keeps tokens":
		for len(m.events) < cap(m.events) {
			m.events <- ""
		}
	case "needs a peer", "loses its peer":
		m.serial = int64(*m.Peer)
	case "nil":
		return nil, nil
	case "empty":
		return snapshot{m, m.imageWith(map[string]int64{})}, nil
	case "dated":
		saved := m.imageWith(maps.Clone(m.counts))
		saved.SavedAt = time.Now().Unix()
		return snapshot{m, saved}, nil
	case "purges":
		delete(m.counts, "a")
	case "locked":
		m.mu.Lock()
		fallthrough
	case "live":
		return snapshot{m, m.imageWith(m.counts)}, nil
	}
	return snapshot{m, m.imageWith(maps.Clone(m.counts))}, nil
}

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if s.machine.bug == "cancels" {
		return sink.Cancel()
	}
	if _, err := fmt.Sscanf(sink.ID(), "%d-%d-%d", new(int), new(int), new(int)); err != nil {
		return err
	}
	defer sink.Cancel() // after Close, it does nothing
	defer sink.Close()
	return json.NewEncoder(sink).Encode(s.image)
}

func (s snapshot) Release() {
	if s.machine.bug == "locked" {
		s.machine.mu.Unlock()
	}
}

func (m *machine) Restore(r io.ReadCloser) error {
	if m.bug != "merges" {
		clear(m.counts)
		clear(users)
	}
	saved := image{Counts: m.counts, Users: users}
	err := json.NewDecoder(r).Decode(&saved)
	m.due = time.UnixMilli(saved.Due)
	m.serial = saved.Serial + saved.SavedAt
	m.groups = nil
	maps.Copy(m.counts, saved.Buffer)
	if m.bug == "counts" {
		m.stats.restores++
	}
	if m.bug == "resets" {
		m.cache, m.notes = nil, nil
	}
	if m.bug == "metrics" {
		puts += len(m.counts)
	}
	if m.bug == "writer" {
		metrics.writerStarted = saved.Started
	}
	session.token = saved.Token
	excused, started = saved.Excused, saved.Started
	if saved.Touched != 0 {
		touched = time.Now().Unix()
	}
	return err
}

// Visits is a getter that writes.
func (s *Server) Visits() int64 { return increment(&s.stats.applies) }

func increment(n *int64) int64 {
	*n++
	return *n
}

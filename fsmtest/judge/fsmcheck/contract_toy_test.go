package fsmcheck_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// shelf is a correct store of items, apart from one trait. Its traits begin with "shelf-".
type shelf struct {
	trait string
	mu    sync.RWMutex
	// turn is a lock, pool counts the open snapshots, and events is a channel that only a server would read.
	turn, pool, events chan struct{}
	Data               shelfData
	batches            []int
	restores           int
	kept               []byte
}

type shelfData struct {
	Items    map[string]*item
	Term     uint64
	Last     time.Time
	Interval string
}

type item struct{ Uses int }

func newShelf(trait string) raft.FSM {
	s := &shelf{trait: strings.TrimPrefix(trait, "shelf-"), Data: shelfData{Items: map[string]*item{}},
		turn: make(chan struct{}, 1), pool: make(chan struct{}, 4), events: make(chan struct{}, 120)}
	if strings.HasPrefix(s.trait, "batch") {
		return batchingShelf{s}
	}
	return s
}

func (s *shelf) Apply(l *raft.Log) any {
	s.turn <- struct{}{}
	s.mu.Lock()
	defer func() { <-s.turn }()
	if s.trait == "keeps-the-lock" && string(l.Data) == "remove a" {
		return errors.New("it is in use")
	}
	defer s.mu.Unlock()

	s.useEntry(l)
	switch op, key, _ := strings.Cut(string(l.Data), " "); op {
	case "put":
		s.Data.Items[key] = &item{}
	case "remove":
		if s.trait != "never-removes" {
			delete(s.Data.Items, key)
		}
	case "use":
		return s.use(key)
	}
	return nil
}

func (s *shelf) use(key string) any {
	switch it := s.Data.Items[key]; {
	case it != nil, s.trait == "overtaken", s.trait == "never-removes":
		it.Uses++
		if s.trait == "live-reply" {
			return it
		}
		return *it
	case s.trait == "panics-on-purpose":
		panic("no such item")
	}
	return errors.New("no such item")
}

// useEntry has the traits that concern the raft.Log itself.
func (s *shelf) useEntry(l *raft.Log) {
	switch s.trait {
	case "counts-restores":
		s.restores++
	case "monotonic":
		s.Data.Interval = l.AppendedAt.Sub(s.Data.Last).String()
	case "rounded-interval":
		s.Data.Interval = l.AppendedAt.Sub(s.Data.Last).Truncate(time.Millisecond).String()
	case "zone":
		s.Data.Interval = l.AppendedAt.Format(time.RFC3339)
	case "batch-reversed-with-stamp":
		s.Data.Interval = fmt.Sprint(time.Now().UnixNano())
	case "changes-earlier", "changes-and-loses":
		if s.kept != nil {
			s.kept[0] = '#'
		}
		s.kept = l.Data
	case "replaces-data":
		defer func() { l.Data = l.Data[1:] }()
	case "new-term":
		if s.Data.Term > 0 && l.Term > s.Data.Term {
			s.Data.Interval = fmt.Sprint(time.Now().UnixNano())
		}
	case "events":
		s.events <- struct{}{}
	}
	s.Data.Last, s.Data.Term = l.AppendedAt, l.Term
}

// Item and Count are getters.
func (s *shelf) Item(key string) *item {
	if it := s.Data.Items[key]; it != nil && s.trait != "live-getter" {
		return new(*it)
	}
	return s.Data.Items[key]
}

func (s *shelf) Count() int { return len(s.Data.Items) }

// smallShelf is more items than the logs have keys, so only a grown log exceeds it.
const smallShelf = 12

func (s *shelf) InvariantFits() bool {
	return s.trait != "small-by-rule" || len(s.Data.Items) <= smallShelf
}

type shelfSnapshot struct {
	*shelf
	data   []byte
	frozen map[string]*item
}

func (s *shelf) Snapshot() (raft.FSMSnapshot, error) {
	if s.trait == "needs-a-name" && s.Data.Items["odd"] != nil {
		panic("the server never puts that")
	}
	switch s.trait {
	case "unlocks-in-persist", "unlocks-in-release":
		s.mu.RLock()
	case "turn-in-persist":
		s.turn <- struct{}{}
	case "announces-snapshots":
		for range cap(s.events) / 16 {
			s.events <- struct{}{}
		}
	case "pool-in-persist", "pool-in-release":
		s.pool <- struct{}{}
	}
	data, err := json.Marshal(s.Data)
	return &shelfSnapshot{shelf: s, data: data, frozen: s.Data.Items}, err
}

func (s *shelfSnapshot) Persist(sink raft.SnapshotSink) error {
	switch s.trait {
	case "unlocks-in-persist":
		defer s.mu.RUnlock()
	case "turn-in-persist":
		defer func() { <-s.turn }()
	case "pool-in-persist":
		defer func() { <-s.pool }()
	case "locks-in-persist":
		s.mu.RLock()
	case "drops-close":
		defer sink.Close()
	}
	_, err := sink.Write(s.data)
	return err
}

func (s *shelfSnapshot) Release() {
	switch s.trait {
	case "unlocks-in-release", "locks-in-persist":
		s.mu.RUnlock()
	case "pool-in-release":
		<-s.pool
	case "thaws-in-release":
		s.Data.Items = s.frozen
	}
}

func (s *shelf) Restore(r io.ReadCloser) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pool) > 0 && s.trait == "pool-in-release" {
		return errors.New("a snapshot is being written")
	}

	if s.trait == "wipes-first" {
		s.Data = shelfData{}
	}
	var saved shelfData
	if err := json.NewDecoder(r).Decode(&saved); err != nil {
		return err
	}

	s.Data, s.kept = saved, nil
	if s.trait == "changes-and-loses" {
		delete(s.Data.Items, "b")
	}
	if s.trait == "counts-restores" {
		s.restores++
	}
	if s.trait == "small-or-exit" && len(s.Data.Items) > smallShelf {
		os.Exit(1)
	}
	if s.trait == "small-only" && len(s.Data.Items) > smallShelf {
		maps.DeleteFunc(s.Data.Items, func(string, *item) bool { return true })
	}
	return nil
}

type batchingShelf struct{ *shelf }

func (s batchingShelf) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand {
			answers[i] = s.Apply(l)
		} else if s.trait == "batch-decodes-members" {
			panic(fmt.Sprintf("invalid command %q", l.Data))
		}
	}

	switch {
	case s.trait == "batch-statistics" && len(logs) > 1:
		s.batches = append(s.batches, len(logs))
	case s.trait == "batch-of-64" && len(logs) > 64:
		return answers[:64]
	case s.trait == "batch-reversed-with-stamp":
		slices.Reverse(answers)
	case s.trait == "batch-of-two" && len(logs) == 2:
		s.Data.Interval = "a pair"
	}
	return answers
}

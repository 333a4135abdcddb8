package mixed

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"log"
	"maps"
	"slices"
	"time"
)

type saved struct {
	Values map[string]int
	Count  int
	Log    []string
	Age    time.Duration
	Due    []byte
}

func (s *State) Snapshot(w io.Writer) error {
	if s.bug == "refuses" && len(s.values) > 0 {
		return errors.New("too much")
	}
	if len(s.log) > 0 && s.bug == "cannot save "+s.log[0] {
		return errors.New("an odd key")
	}
	if s.bug == "not yet" && s.count == 0 {
		return errors.New("nothing to save")
	}
	s.dirty = false
	to := saved{Values: s.values, Count: s.count, Log: s.log, Due: encodeTime(s.due, s.bug)}
	if s.bug == "relative" && !s.started.IsZero() {
		to.Age = s.Age()
	}
	data, err := json.Marshal(to)
	if err == nil {
		_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...))
	}
	return err
}

func (s *State) Restore(r io.ReadCloser) error {
	defer r.Close()
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return err
	}
	data := make([]byte, size)
	if s.bug == "one read" {
		r.Read(data)
	} else {
		io.ReadFull(r, data)
	}

	var from saved
	if err := json.Unmarshal(data, &from); err != nil {
		return err
	}
	s.dirty = false
	if s.bug == "keeps nothing" {
		return nil
	}
	if s.bug != "merges" {
		clear(s.values)
	}
	maps.Copy(s.values, from.Values)
	if s.bug != "counter" {
		s.count = from.Count
	}
	s.log = from.Log
	s.due = decodeTime(from.Due, s.bug)
	if from.Age != 0 {
		s.started = time.Now().Add(-from.Age)
	}
	if s.bug == "sorts" {
		slices.Sort(s.log)
		s.members = slices.Sorted(maps.Keys(s.values))
	}
	if s.bug == "logs" {
		log.Print("restored")
	}

	s.shared.Clear()
	for key := range s.values {
		if s.bug != "index" {
			s.shared.Store(key, 0)
		}
	}
	return nil
}

func (s *State) InvariantIndexed() bool {
	for key := range s.values {
		if _, ok := s.shared.Load(key); !ok {
			return false
		}
	}
	return len(s.log) == 0 || s.bug != "begins with "+s.log[0]
}

// Join adds to a local list, and Enqueue to a replicated one.
func (s *State) Join(key string) {
	s.Put(key)
	s.members = append(s.members, key)
}

func (s *State) Enqueue(key string) { s.log = append(s.log, key) }

//lockstep:query
func (s *State) Queued() []string { return s.log }

func (s *State) Soil()  { s.dirty = true }
func (s *State) Touch() { s.members = append(s.members, "") }

//lockstep:query
func (s *State) Get(key string) int { return s.values[key] }

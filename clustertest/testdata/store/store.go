// Package store is a small coordination service. New selects one of its bugs, each of which shows only in replies.
package store

import (
	"errors"
	"time"
)

// Entry is a value with the number of its write.
type Entry struct {
	Value, Version int
	Expires        *time.Time
}

type Store struct {
	bug     string
	entries map[string]Entry
	cache   map[string]int // the latest value written to each key
	writes  int
	queue   []int
	owner   string
	until   time.Time
	token   int
}

func New(bug string) *Store {
	return &Store{bug: bug, entries: map[string]Entry{}, cache: map[string]int{}}
}

func (s *Store) live(key string) (Entry, bool) {
	e, ok := s.entries[key]
	if !ok || e.Expires != nil && !time.Now().Before(*e.Expires) {
		return Entry{}, false
	}
	return e, true
}

// Get returns a key's value and version, which are 0 if it is missing.
//
//lockstep:query
func (s *Store) Get(key string) (value, version int) {
	e, ok := s.live(key)
	if _, stored := s.entries[key]; !ok && !stored && s.bug == "cache outlives delete" {
		return s.cache[key], 0
	}
	return e.Value, e.Version
}

// Put stores a value, which expires after ttl unless that is 0.
func (s *Store) Put(key string, value int, ttl time.Duration) {
	s.writes++
	e := Entry{Value: value, Version: s.writes}
	if ttl > 0 {
		e.Expires = new(time.Now().Add(ttl))
	} else if old, ok := s.live(key); ok && s.bug == "overwrite keeps expiry" {
		e.Expires = old.Expires
	}
	s.entries[key], s.cache[key] = e, value
}

// Swap stores a value if the key has the given version.
func (s *Store) Swap(key string, version, value int) error {
	if e, ok := s.live(key); e.Version != version && (ok || s.bug != "swap of a missing key") {
		return errors.New("conflict")
	}
	s.Put(key, value, 0)
	return nil
}

func (s *Store) Add(key string, n int) int {
	e, _ := s.live(key)
	s.Put(key, e.Value+n, 0)
	return e.Value + n
}

func (s *Store) Delete(key string) { delete(s.entries, key) }

func (s *Store) Push(n int) {
	if len(s.queue) == 8 && s.bug == "full queue drops" {
		s.queue = s.queue[1:]
	}
	s.queue = append(s.queue, n)
}

// Pop removes the oldest number from the queue. It returns nil if there is none.
func (s *Store) Pop() *int {
	if len(s.queue) == 0 {
		return nil
	}
	n := s.queue[0]
	s.queue = s.queue[1:]
	return &n
}

// Lock grants the lock for a second, and returns a fencing token, or 0 if it is busy.
func (s *Store) Lock(owner string) int {
	if time.Now().Before(s.until) {
		return 0
	}
	if owner != s.owner || s.bug != "token is reused" {
		s.token++
	}
	s.owner, s.until = owner, time.Now().Add(time.Second)
	return s.token
}

//lockstep:accept runtime error: (*Store).Peek // callers must look first
func (s *Store) Peek() int { return s.queue[0] }

func (s *Store) Last() int { return s.queue[len(s.queue)-1] }

func (s *Store) Crash() { panic("crashed") }

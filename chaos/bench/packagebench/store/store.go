// Package store is the program of the package benchmark: a map of texts, with request and reply structs. It is written
// as a user would write it, and is not tuned for Lockstep.
package store

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Store is the state.
type Store struct {
	Values map[string]string
	Writes uint64
}

// Entry is a key with its value.
type Entry struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// Receipt is the result of Put.
type Receipt struct {
	Revision uint64 `json:"revision"`
	Replaced bool   `json:"replaced"`
}

// New returns an empty store.
func New() *Store { return &Store{Values: map[string]string{}} }

// Put sets the value of a key.
func (s *Store) Put(e Entry) (Receipt, error) {
	if e.Key == "" {
		return Receipt{}, errors.New("the key is empty")
	}
	_, replaced := s.Values[e.Key]
	s.Values[e.Key] = e.Value
	s.Writes++
	return Receipt{Revision: s.Writes, Replaced: replaced}, nil
}

// Get returns the entry of a key.
//
//lockstep:query
func (s *Store) Get(key string) (Entry, error) {
	value, ok := s.Values[key]
	if !ok {
		return Entry{}, errors.New("no such key")
	}
	return Entry{Key: key, Value: value}, nil
}

// Fill adds numbered keys, with distinct values of 256 bytes, until there are n. It returns the number of keys.
func (s *Store) Fill(n int) (int, error) {
	for i := len(s.Values); i < n; i++ {
		s.Values["key"+strconv.Itoa(i)] = strings.Repeat(fmt.Sprintf("%08x00000000", i), 16)
	}
	return len(s.Values), nil
}

// Package savepoints is a key-value store with nested transactions. Its updates take plain strings.
package savepoints

import (
	"errors"
	"fmt"
	"maps"
)

const maxDepth = 8

var errNoTransaction = errors.New("no transaction is open")

// previous is what a key had when a transaction first changed it.
type previous struct {
	value   string
	existed bool
}

// Store undoes transactions with a log. It also keeps a whole copy for each, which is obviously right.
type Store struct {
	bug  int
	data map[string]string
	undo []map[string]previous // for each open transaction, the outermost first
	want []map[string]string   // the data before each open transaction, and then the present data
}

// New returns an empty store. It has the bug of TestBug1 or TestBug2 if bug is 1 or 2, and otherwise none.
func New(bug int) *Store {
	return &Store{bug: bug, data: map[string]string{}, want: []map[string]string{{}}}
}

// remember logs the key's value, unless the innermost transaction has done so.
func (s *Store) remember(key string) {
	if len(s.undo) == 0 {
		return
	}
	log := s.undo[len(s.undo)-1]
	if _, logged := log[key]; !logged {
		value, existed := s.data[key]
		log[key] = previous{value, existed}
	}
}

// Set stores a value.
func (s *Store) Set(key, value string) {
	s.remember(key)
	s.data[key] = value
	s.want[len(s.undo)][key] = value
}

// Delete removes a key.
func (s *Store) Delete(key string) error {
	if _, found := s.data[key]; !found {
		return errors.New("no such key")
	}
	s.remember(key)
	delete(s.data, key)
	delete(s.want[len(s.undo)], key)
	return nil
}

// Begin opens a transaction within the present one.
func (s *Store) Begin() error {
	if len(s.undo) == maxDepth {
		return errors.New("too many transactions")
	}
	s.want = append(s.want, maps.Clone(s.want[len(s.undo)]))
	s.undo = append(s.undo, map[string]previous{})
	return nil
}

// Commit makes the innermost transaction's changes part of the enclosing one.
func (s *Store) Commit() error {
	depth := len(s.undo)
	if depth == 0 {
		return errNoTransaction
	}
	log := s.undo[depth-1]
	s.undo = s.undo[:depth-1]
	s.want = append(s.want[:depth-1], s.want[depth])
	if depth == 1 {
		return nil
	}

	outer := s.undo[depth-2]
	for key, p := range log {
		older, logged := outer[key]
		_, exists := s.data[key]
		switch {
		case s.bug == 1 && logged && older.existed && !p.existed && exists:
			outer[key] = p
		case s.bug == 2 && logged && older.existed && p.existed && !exists && depth > 2:
			delete(outer, key)
		case !logged:
			outer[key] = p
		}
	}
	return nil
}

// Rollback undoes the innermost transaction.
func (s *Store) Rollback() error {
	depth := len(s.undo)
	if depth == 0 {
		return errNoTransaction
	}
	for key, p := range s.undo[depth-1] {
		if p.existed {
			s.data[key] = p.value
		} else {
			delete(s.data, key)
		}
	}
	s.undo = s.undo[:depth-1]
	s.want = s.want[:depth]
	return nil
}

// InvariantData reports whether the store has the right data.
func (s *Store) InvariantData() error {
	if want := s.want[len(s.undo)]; !maps.Equal(s.data, want) {
		return fmt.Errorf("the store has %q, want %q", s.data, want)
	}
	return nil
}

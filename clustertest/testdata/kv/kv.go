// Package kv fails with a text that looks like Lockstep's own. The tests of cmd/cluster use it too.
package kv

import (
	"context"
	"errors"
)

const text = `kv.put kv.invariant_x, canister trapped: there is no canister "kv", replied with Err`

type Store struct{ puts int }

type Entry struct {
	OwnKey string
	Puts   int
}

func New() *Store { return &Store{} }

func (s *Store) Put(_ context.Context, key string) (Entry, error) {
	s.puts++
	return Entry{key, s.puts}, nil
}

func (s *Store) Touch()      {}
func (s *Store) Fail() error { return errors.New(text) }
func (s *Store) Crash()      { panic(text) }

func (s *Store) InvariantX() error {
	if s.puts >= 3 {
		return errors.New(text)
	}
	return nil
}

// Package raft has the types of hashicorp/raft that a state machine uses, without the cost of its imports.
package raft

import (
	"io"
	"time"
)

type Log struct {
	Index, Term uint64
	Data        []byte
	AppendedAt  time.Time
}

type FSMSnapshot interface {
	Persist(SnapshotSink) error
	Release()
}

type SnapshotSink interface {
	io.WriteCloser
	ID() string
	Cancel() error
}

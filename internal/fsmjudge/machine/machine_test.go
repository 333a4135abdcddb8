package machine

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"os"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/fsmjudge/machine/protocol"
)

// The tests of package fsmcheck run the whole server in a process.

type ruled struct{}

func (ruled) InvariantError() error                  { return errors.New("broken") }
func (ruled) InvariantIgnored() bool                 { return false }
func (ruled) InvariantOfKey(string) bool             { return false }
func (ruled) AtRestWithContext(context.Context) bool { return false }
func (ruled) Close() error                           { return nil }

func TestFindProperties(t *testing.T) {
	var in instance
	in.findProperties(ruled{}, []string{"InvariantIgnored"})
	if len(in.invariants) != 1 || len(in.atRest) != 1 {
		t.Fatalf("got %v and %v, want one of each", in.invariants, in.atRest)
	}

	var out protocol.Response
	if err := judgeProperties(&protocol.Request{}, &out, in.atRest); err == nil || out.Property != "AtRestWithContext" {
		t.Errorf("got %v from %q, want the property to fail", err, out.Property)
	}
}

// Writes within the room are collected, and reach the judge before the first call that it must answer.
func TestSinkKeepsTheOrderOfWrites(t *testing.T) {
	var stream bytes.Buffer
	k := &sink{server: &server{responses: gob.NewEncoder(&stream)}, resume: make(chan *protocol.Request, 1), id: 1, room: 4}
	k.resume <- &protocol.Request{ID: 2, Room: -1, Error: "full"}

	for _, text := range []string{"ab", "cd"} {
		if _, err := k.Write([]byte(text)); err != nil || stream.Len() > 0 {
			t.Fatalf("the write of %q has asked the judge (%v)", text, err)
		}
	}
	if _, err := k.Write([]byte("e")); err == nil || err.Error() != "full" {
		t.Errorf("got %v, want the judge's error", err)
	}

	var asked protocol.Response
	err := gob.NewDecoder(&stream).Decode(&asked)
	if err != nil || asked.ID != 1 || string(asked.Written) != "abcd" || string(asked.Data) != "e" {
		t.Errorf("the judge got %+v (%v)", asked, err)
	}
}

func TestASnapshotCannotBeReadAfterRestore(t *testing.T) {
	s := &source{left: []byte("abc"), maxRead: 1}
	if n, err := s.Read(make([]byte, 8)); n != 1 || err != nil {
		t.Errorf("got %d, %v, want one byte", n, err)
	}
	if _, err := s.Read(make([]byte, 8)); s.Close() != nil || err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(make([]byte, 8)); !errors.Is(err, os.ErrClosed) {
		t.Errorf("got %v, want %v", err, os.ErrClosed)
	}
}

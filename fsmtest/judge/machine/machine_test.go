package machine

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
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

// stub is a machine and its snapshot.
type stub struct {
	raft.FSM
	raft.FSMSnapshot
	restore func(io.ReadCloser) error
}

func (m stub) Restore(r io.ReadCloser) error { return m.restore(r) }

func (m stub) Snapshot() (raft.FSMSnapshot, error) { return m, nil }

func (stub) Persist(to raft.SnapshotSink) error {
	_, err := io.WriteString(to, to.ID())
	return err
}

func (m stub) serve(requests ...protocol.Request) (out protocol.Response) {
	s := &server{current: &instance{fsm: m}}
	for _, r := range requests {
		s.attempt(&r, &out)
	}
	return out
}

func TestRestoreGetsRaftsReader(t *testing.T) {
	out := stub{restore: func(r io.ReadCloser) error {
		_, _ = r.Read(make([]byte, 1))
		rest, err := io.ReadAll(r.(raft.ReadCloserWrapper).WrappedReadCloser())
		if n := r.(raft.CountingReader).Count(); n != 1 || string(rest) != "bc" {
			t.Errorf("the wrapper has counted %d bytes, and left %q", n, rest)
		}
		return err
	}}.serve(protocol.Request{Op: protocol.Restore, Data: []byte("abc"), MaxRead: 8})
	if out.Error+out.Panic != "" {
		t.Errorf("got %+v", out)
	}
}

func TestSinkIDFollowsTheClock(t *testing.T) {
	for micros, want := range map[int64]string{5001: "5001-1-5", 5002: "5002-1-5"} {
		out := stub{}.serve(protocol.Request{Op: protocol.Snapshot, Now: time.UnixMicro(micros)},
			protocol.Request{Op: protocol.Persist, Room: 99})
		if string(out.Written) != want {
			t.Errorf("got %q, want %q", out.Written, want)
		}
	}
}

func TestAFailedReadPersists(t *testing.T) {
	var data []byte
	var first, second error
	stub{restore: func(r io.ReadCloser) error {
		data, first = io.ReadAll(r)
		_, second = io.ReadAll(r)
		return nil
	}}.serve(protocol.Request{Op: protocol.Restore, Data: []byte("abc"), MaxRead: 2, FailsRead: true})
	if string(data) != "abc" || !errors.Is(first, syscall.EIO) || !errors.Is(second, syscall.EIO) {
		t.Errorf("got %q with %v, and then %v", data, first, second)
	}
}

func TestIsPermission(t *testing.T) {
	denied := fmt.Errorf("open: %w", syscall.EACCES)
	cases := map[error]bool{denied: true, errors.New(denied.Error()): false, (*os.PathError)(nil): false}
	for err, want := range cases {
		r := protocol.Request{Op: protocol.Restore}
		returned := stub{restore: func(io.ReadCloser) error { return err }}.serve(r)
		panicked := stub{restore: func(io.ReadCloser) error { panic(err) }}.serve(r)
		if returned.IsPermission != want || panicked.IsPermission != want {
			t.Errorf("%T: got %t, and %t for a panic, want %t", err, returned.IsPermission, panicked.IsPermission, want)
		}
	}
}

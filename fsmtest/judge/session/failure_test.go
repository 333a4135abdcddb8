package session

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/internal/process"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/host/sandbox"
)

// TestLockstepMachine serves a scripted machine. The other tests start this binary for it.
func TestLockstepMachine(t *testing.T) {
	machine.Serve(t, machine.Setup{New: func(*testing.T) any { return &scripted{} }})
}

// scripted fails in the way that its entry or snapshot names. It never takes a snapshot.
type scripted struct{ unset *error }

const nilText = "runtime error: invalid memory address or nil pointer dereference"

func (m *scripted) act(name string) error {
	switch name {
	case "error like a panic":
		return errors.New("panic: " + nilText)
	case "panic like a nil pointer":
		panic(nilText)
	case "nil pointer":
		return *m.unset
	case "index out of range":
		return []error{}[len(name)]
	case "denial":
		return fmt.Errorf("no key: %w", fs.ErrPermission)
	case "panic at a denial":
		panic(fs.ErrPermission)
	case "error like a denial":
		return errors.New(fs.ErrPermission.Error())
	case "Goexit":
		runtime.Goexit()
	case "exit":
		os.Exit(1)
	}
	return nil
}

func (m *scripted) Apply(l *raft.Log) any { return m.act(string(l.Data)) }

func (m *scripted) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("nothing to save") }

func (m *scripted) Restore(r io.ReadCloser) error {
	name, err := io.ReadAll(r)
	return errors.Join(err, m.act(string(name)))
}

// openScripted returns a session with a new machine.
func openScripted(t *testing.T) *Session {
	t.Helper()
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	h := &Host{Binary: binary, WorkDir: t.TempDir(), Dir: dir,
		Folder: filepath.Join(dir, "machine"), Output: io.Discard}
	t.Cleanup(h.Stop)

	s := New(t.Context(), h, Options{Limit: process.Limit{Time: time.Minute}, StartTime: time.Minute})
	if f := s.Do(Open{}); f != nil && errors.Is(f.Err, sandbox.ErrUnavailable) {
		facility.Skip(t, f.Err, facility.Sandbox)
	} else if f != nil {
		t.Fatalf("%+v", f)
	}
	return s
}

func TestAFailuresKindDoesNotDependOnItsText(t *testing.T) {
	type facts struct {
		kind                           FailureKind
		isRuntime, isNil, isPermission bool
	}
	for name, want := range map[string]facts{
		"error like a panic":       {kind: Error},
		"panic like a nil pointer": {kind: Panic},
		"nil pointer":              {kind: Panic, isRuntime: true, isNil: true},
		"index out of range":       {kind: Panic, isRuntime: true},
		"denial":                   {kind: Error, isPermission: true},
		"panic at a denial":        {kind: Panic, isPermission: true},
		"error like a denial":      {kind: Error},
		"Goexit":                   {kind: Goexit},
		"exit":                     {kind: Crash},
	} {
		t.Run(name, func(t *testing.T) {
			f := openScripted(t).Do(Restore{Data: []byte(name)})
			if f == nil || f.Op != protocol.Restore || f.IsAtEntry() {
				t.Fatalf("got %+v, want a failure of Restore", f)
			}
			r := f.Response
			if got := (facts{f.Kind, r.IsRuntimeError, r.IsNilDereference, r.IsPermission}); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
		})
	}
}

func TestOnlySomeSnapshotsMayBeRefused(t *testing.T) {
	s := openScripted(t)
	for op, want := range map[Op]FailureKind{Snapshot{}: Error, RefusableSnapshot{}: NotApplicable} {
		if f := s.Do(op); !f.Is(want) {
			t.Errorf("%T: got %+v, want the kind %d", op, f, want)
		}
	}
}

func TestAFailureNamesItsEntry(t *testing.T) {
	for name, c := range map[string]struct {
		command         string
		minPipeline, at int
	}{
		"a panic":               {command: "nil pointer", at: 2},
		"a panic in a pipeline": {command: "nil pointer", minPipeline: 1, at: 2},
		"Goexit in a pipeline":  {command: "Goexit", minPipeline: 1, at: 3},
		"an exit":               {command: "exit", at: 1},
	} {
		t.Run(name, func(t *testing.T) {
			var ops []Op
			for at := range 5 {
				e := protocol.Entry{Index: uint64(10 + at)}
				if at == c.at {
					e.Data = []byte(c.command)
				}
				ops = append(ops, Apply{Entries: []protocol.Entry{e}, At: at})
			}

			s := openScripted(t)
			s.MinPipeline = c.minPipeline
			f := s.Do(ops...)
			if f == nil || f.At != c.at || len(f.Entries) != 1 || string(f.Entries[0].Data) != c.command {
				t.Fatalf("got %+v, want a failure at entry %d alone", f, c.at)
			}
			if len(s.Replies) != c.at || s.Done != 1+c.at {
				t.Errorf("got %d replies and %d operations, want Open and %d entries", len(s.Replies), s.Done, c.at)
			}
		})
	}
}

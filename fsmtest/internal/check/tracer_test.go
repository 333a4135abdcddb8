package check_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/protocol"
)

// These are the variants of a tracer.
const plain, configured = "plain", "configured"

// TestLockstepMachine serves the tracer that the working directory names.
func TestLockstepMachine(t *testing.T) {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	machine.Serve(t, machine.Setup{New: func(*testing.T) any {
		if trait, ok := strings.CutPrefix(filepath.Base(dir), "gallery-"); ok {
			return newGallery(trait)
		}
		return (&tracer{folder: os.Getenv(protocol.FolderVariable)}).open(filepath.Base(dir))
	}})
}

// tracer appends each call to a file in its folder, so that the trace outlasts a restart.
type tracer struct {
	folder string
	// last is the index of the last command, and the content of a snapshot.
	last uint64
	// beforePersist may be nil.
	beforePersist func()
}

func (m *tracer) open(variant string) raft.FSM {
	m.record("open", 0)
	if variant == configured {
		return configuredTracer{m}
	}
	return m
}

func (m *tracer) record(call string, index uint64) {
	f, err := os.OpenFile(filepath.Join(m.folder, "trace"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		panic(err)
	}
	_, err = fmt.Fprintln(f, call, index)
	if err = errors.Join(err, f.Close()); err != nil {
		panic(err)
	}
}

func (m *tracer) Apply(l *raft.Log) any {
	m.last = l.Index
	m.record("commands", l.Index)
	return nil
}

func (m *tracer) Snapshot() (raft.FSMSnapshot, error) {
	m.record("Snapshot", m.last)
	return tracedSnapshot{m, m.last}, nil
}

func (m *tracer) Restore(r io.ReadCloser) error {
	if _, err := fmt.Fscanln(r, &m.last); err != nil {
		m.record("unreadable", 0)
		return err
	}
	m.record("Restore", m.last)
	return nil
}

type configuredTracer struct{ *tracer }

func (m configuredTracer) StoreConfiguration(index uint64, _ raft.Configuration) {
	m.record("configuration", index)
}

type tracedSnapshot struct {
	m    *tracer
	last uint64
}

func (s tracedSnapshot) Persist(sink raft.SnapshotSink) error {
	if s.m.beforePersist != nil {
		s.m.beforePersist()
	}
	s.m.record("Persist", s.last)
	_, err := fmt.Fprintln(sink, s.last)
	return err
}

func (s tracedSnapshot) Release() { s.m.record("Release", s.last) }

// patternIn reduces the trace in a folder to the order of its calls and indexes. Equal calls in a row count once.
func patternIn(t *testing.T, folder string) string {
	t.Helper()
	trace, err := os.ReadFile(filepath.Join(folder, "trace"))
	if err != nil {
		t.Fatal(err)
	}

	var calls []string
	var highest uint64
	for line := range strings.Lines(string(trace)) {
		var call string
		var index uint64
		if _, err := fmt.Sscan(line, &call, &index); err != nil {
			t.Fatalf("%q: %v", line, err)
		}

		isEntry := call == "commands" || call == "configuration"
		switch {
		case call == "open" && calls == nil:
			call = "new"
		case call == "open":
			call = "reopened"
		case isEntry && index <= highest:
			call = "repeated " + call
		case call == "Restore" && index == 0:
			call = "Restore of no command"
		case call == "Restore" && index > highest:
			call = "Restore forwards"
		case call == "Restore" && index < highest:
			call = "Restore backwards"
		}
		calls = append(calls, call)
		highest = max(highest, index)
	}
	return strings.Join(slices.Compact(calls), "; ") + ";"
}

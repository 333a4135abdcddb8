package public

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest"
)

// journalled is a machine on a database that also appends its commands to a file.
type journalled struct {
	raft.FSM
	file         string
	saves, loads bool
}

func (m *journalled) Apply(l *raft.Log) any {
	f, err := os.OpenFile(m.file, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(l.Data)
	return []any{m.FSM.Apply(l), errors.Join(err, f.Close())}
}

type bufferSink struct {
	raft.DiscardSnapshotSink
	data []byte
}

func (s *bufferSink) Write(p []byte) (int, error) {
	s.data = append(s.data, p...)
	return len(p), nil
}

// Snapshot writes the file as one line, and then the database's snapshot.
func (m *journalled) Snapshot() (raft.FSMSnapshot, error) {
	var sink bufferSink
	if m.saves {
		sink.data, _ = os.ReadFile(m.file)
	}
	sink.data = append(sink.data, '\n')
	database, err := m.FSM.Snapshot()
	if err != nil {
		return nil, err
	}
	defer database.Release()
	err = database.Persist(&sink)
	return bytesOf(sink.data), err
}

func (m *journalled) Restore(from io.ReadCloser) error {
	all, err := io.ReadAll(from)
	journal, database, _ := bytes.Cut(all, []byte{'\n'})
	if !m.loads {
		journal = nil
	}
	return errors.Join(err, os.WriteFile(m.file, journal, 0o600), m.FSM.Restore(io.NopCloser(bytes.NewReader(database))))
}

// failures records what a test reports.
type failures struct {
	testing.TB
	text string
}

func (f *failures) Error(args ...any) { f.text += fmt.Sprintln(args...) }

// A database that the test can read must not hide the files next to it.
func TestDatabaseWithFiles(t *testing.T) {
	for name, c := range map[string]struct {
		database     func(testing.TB) raft.FSM
		saves, loads bool
	}{
		"bbolt, correct":               {newBolt, true, true},
		"bbolt, the file is no state":  {newBolt, false, false},
		"bbolt, Restore loses a file":  {newBolt, true, false},
		"SQLite, Restore loses a file": {newSQLite, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			heard := &failures{TB: t}
			fsmtest.Run(heard, fsmtest.Options{Command: command, Seeds: 3, Commands: 100,
				New: func(t testing.TB) raft.FSM {
					return &journalled{c.database(t), filepath.Join(t.TempDir(), "journal"), c.saves, c.loads}
				}})
			if broken := c.saves && !c.loads; broken != (heard.text != "") ||
				broken && !strings.Contains(heard.text, "the next snapshot") {
				t.Errorf("failures: %q", heard.text)
			}
		})
	}
}

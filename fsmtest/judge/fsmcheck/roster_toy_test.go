package fsmcheck_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// roster is a correct set of names, apart from its traits. They follow "roster ", with spaces between them.
type roster struct {
	traits []string
	Data   rosterData
	// No snapshot holds these fields.
	restoredEmpty bool
	rollbacks     int
	// layout differs between processes, as the shards of a seeded map do.
	layout []int
	// client is nil, as if its creation had been denied.
	client *struct{ err error }
}

type rosterData struct {
	// Names has the index at which each was added.
	Names   map[string]uint64
	Applied uint64
	// Position has the last term and index in one text.
	Position string
	// Members and MembersAt describe the last configuration.
	Members   int
	MembersAt uint64
}

// errAtInit is the error of a write that the sandbox has denied before the first machine.
var errAtInit error

func writeOutside() error { return os.WriteFile("outside", nil, 0o600) }

func newRoster(traits []string) raft.FSM {
	m := &roster{traits: traits, Data: rosterData{Names: map[string]uint64{}}}
	if m.has("denied-in-constructor") {
		_ = writeOutside() // the machine goes on without the file
	}
	if m.has("configured") {
		return configuredRoster{m}
	}
	return m
}

func (m *roster) has(trait string) bool { return slices.Contains(m.traits, trait) }

func (m *roster) Apply(l *raft.Log) any {
	if len(l.Data) == 0 {
		return nil
	}
	name, index, hasIndex := strings.Cut(string(l.Data), "@")
	if _, isRetry := m.Data.Names[name]; hasIndex && !isRetry && index != fmt.Sprint(l.Index) {
		panic("the index has moved")
	}
	if m.has("needs-members") && m.Data.Members == 0 {
		panic("a command before the first configuration")
	}

	m.advance(l.Index)
	m.Data.Position = fmt.Sprintf("%04x/%04x", l.Term, l.Index)
	m.layOut()
	m.Data.Names[name] = l.Index
	return nil
}

func (m *roster) layOut() {
	if m.has("seeded") {
		m.layout = []int{os.Getpid()}
	}
}

func (m *roster) advance(index uint64) {
	if m.has("needs-rising-indexes") && index <= m.Data.Applied {
		panic("the index does not rise")
	}
	m.Data.Applied = index
}

type configuredRoster struct{ *roster }

func (m configuredRoster) StoreConfiguration(index uint64, c raft.Configuration) {
	m.advance(index)
	m.Data.Members, m.Data.MembersAt = len(c.Servers), index
}

type rosterSnapshot struct {
	m    *roster
	data rosterData
}

func (m *roster) Snapshot() (raft.FSMSnapshot, error) {
	saved := m.Data
	saved.Names = maps.Clone(saved.Names)
	switch isEmpty := len(saved.Names) == 0; {
	case isEmpty && m.has("snapshot-refuses-empty"):
		return nil, errors.New("nothing to save")
	case isEmpty && m.has("forgets-after-empty"):
		m.Data.Names = nil
	case isEmpty && m.has("seeds-empty"):
		saved.Names["admin"] = 0
	case m.has("loses-members"), m.has("zero-is-none") && saved.MembersAt == 0:
		saved.Members = 0
	}
	return rosterSnapshot{m, saved}, nil
}

// ownStream is a sink or a reader of the server's own SnapshotStore.
type ownStream interface{ Path() string }

func (s rosterSnapshot) Persist(sink raft.SnapshotSink) error {
	switch {
	case s.m.has("own-sink") && len(s.data.Names) > 0:
		sink.(ownStream).Path()
	case s.m.has("persist-refuses-empty") && len(s.data.Names) == 0:
		return errors.New("nothing to save")
	case s.m.has("cannot-save-many") && len(s.data.Names) > 1:
		return errors.New("too many names")
	}
	return json.NewEncoder(sink).Encode(s.data)
}

func (rosterSnapshot) Release() {}

func (m *roster) Restore(r io.ReadCloser) error {
	if _, isOwn := r.(ownStream); m.has("own-reader") && !isOwn {
		return errors.New("a foreign reader")
	}
	if m.has("wipes-first") {
		clear(m.Data.Names)
	}

	var saved rosterData
	if err := json.NewDecoder(r).Decode(&saved); err != nil {
		return m.handleReadError(err)
	}
	if err := m.validate(saved); err != nil {
		return err
	}

	// Only a later check than the first restores into a used machine.
	isLargeAndUsed := len(saved.Names) > 10 && len(m.Data.Names) > 0
	switch {
	case m.has("loses-large") && isLargeAndUsed:
		clear(saved.Names)
	case m.has("exits-at-large") && isLargeAndUsed:
		os.Exit(1)
	case m.has("merges"): // names are never removed, so only a backup shows this
		maps.Copy(saved.Names, m.Data.Names)
	case m.has("keeps-index"):
		saved.Applied = max(saved.Applied, m.Data.Applied)
	case m.has("keeps-position"):
		saved.Position = max(saved.Position, m.Data.Position)
	case m.has("counts-rollbacks") && saved.Applied < m.Data.Applied:
		m.rollbacks++
	case m.has("notes-empty"):
		m.restoredEmpty = len(saved.Names) == 0
	}
	m.Data = saved
	m.layOut()
	return nil
}

func (m *roster) handleReadError(err error) error {
	switch {
	case m.has("swallows-read-error"):
		return nil
	case m.has("panics-at-read-error"):
		panic(err)
	case m.has("exits-at-read-error"):
		os.Exit(1)
	}
	return err
}

func (m *roster) validate(saved rosterData) error {
	switch n := len(saved.Names); {
	case m.has("rejects-all"), m.has("rejects-empty") && n == 0, m.has("rejects-many") && n > 1:
		return errors.New("invalid snapshot")
	case m.has("exits-at-empty") && n == 0:
		os.Exit(1)
	case m.has("rejects-d") && saved.Names["d"] > 0:
		return errors.New("invalid name")
	case m.has("many-need-the-file") && n > 1:
		return fmt.Errorf("no spill file: %w", errAtInit)
	case m.has("many-need-the-client") && n > 1:
		return m.client.err
	}
	return nil
}

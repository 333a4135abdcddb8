// Package meter keeps a total in plain files. It survives any crash, apart from its traits.
package meter

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
)

type state struct {
	Total, Index uint64
	Last         []string
}

type meter struct {
	has func(trait string) bool
	dir string
	state
	wasKilled bool
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func (m *meter) path(name string) string { return filepath.Join(m.dir, name) }

func (m *meter) open() {
	if m.has("marks") {
		m.wasKilled = os.Remove(m.path("running")) == nil
		m.recover()
		must(os.WriteFile(m.path("running"), nil, 0o600))
	}
	if m.has("locks") {
		must(os.Mkdir(m.path("running"), 0o700))
	}

	if _, err := os.Stat(m.path("state")); err == nil && m.has("backs-up") {
		must(os.Link(m.path("state"), m.path("backup")))
	}

	m.load("state", &m.state)
	m.load("index", &m.Index)
	if m.has("needs-restore") {
		m.state = state{Last: m.Last}
	}
	if m.has("refuses-restore") && m.Last != nil {
		must(os.WriteFile(m.path("restarted"), nil, 0o600))
	}

	journal, _ := os.ReadFile(m.path("journal"))
	whole := journal[:bytes.LastIndexByte(journal, '\n')+1]
	for line := range bytes.Lines(whole) {
		must(json.Unmarshal(line, &m.state))
	}
	if len(whole) < len(journal) && !m.has("keeps-tail") {
		must(os.Truncate(m.path("journal"), int64(len(whole))))
	}
}

func (m *meter) recover() {
	switch {
	case !m.wasKilled:
	case m.has("fails-once"):
		panic("repaired, start again")
	case m.has("repairs-in-place"):
		m.load("state", &m.state)
		must(os.WriteFile(m.path("state"), encode(m.state), 0o600))
	case m.has("repairs-outside"):
		must(os.WriteFile(m.path("running"), nil, 0o600))
		must(os.WriteFile("report", nil, 0o600))
	}
}

func (m *meter) close() {
	if m.has("lazy") {
		must(m.replace("state", m.state))
	}
	_ = os.Remove(m.path("running"))
}

func (m *meter) destroy() { must(os.RemoveAll(m.dir)) }

func (m *meter) load(name string, into any) {
	if data, err := os.ReadFile(m.path(name)); err == nil {
		must(json.Unmarshal(data, into))
	}
}

func encode(value any) []byte {
	data, err := json.Marshal(value)
	must(err)
	return data
}

func (m *meter) write(name string, flag int, data []byte) error {
	f, err := os.OpenFile(m.path(name), os.O_WRONLY|os.O_CREATE|flag, 0o600)
	must(err)
	n, err := f.Write(data)
	if info, _ := f.Stat(); err != nil { // Restore is called again, and must not append to a part
		must(f.Truncate(info.Size() - int64(n)))
	}
	return errors.Join(err, f.Close())
}

// replace would fail in a repeated call with the same random numbers.
func (m *meter) replace(name string, value any) error {
	draft := rand.Text()
	if err := m.write(draft, os.O_EXCL, encode(value)); err != nil {
		return err
	}
	return os.Rename(m.path(draft), m.path(name))
}

func (m *meter) store(s state) (err error) {
	switch {
	case m.has("memory"), m.has("lazy"):
	case m.has("journal"):
		err = m.write("journal", os.O_APPEND, fmt.Appendf(nil, "%-20000s\n", encode(s)))
	case m.has("apart"):
		must(m.replace("state", state{Total: s.Total, Last: s.Last}))
		err = m.replace("index", s.Index)
	default:
		if err = m.replace("state", s); err != nil && m.has("retries") {
			err = m.replace("state", s)
		}
	}
	if err == nil {
		m.state = s
	}
	return err
}

func (m *meter) Apply(l *raft.Log) any {
	if l.Index <= m.Index || l.Type != raft.LogCommand {
		return nil
	}
	err := m.store(state{Total: m.Total + uint64(len(l.Data)), Index: l.Index, Last: []string{string(l.Data)}})
	if !m.has("swallows") {
		must(err)
	}
	return m.Total
}

func (m *meter) InvariantAlive() bool { return !m.wasKilled || !m.has("minds") }

func (m *meter) Snapshot() (raft.FSMSnapshot, error) {
	if m.has("checkpoints") {
		must(os.Mkdir(m.path("checkpoint"), 0o700))
		must(os.Remove(m.path("checkpoint")))
	}
	return m.state, nil
}

func (m *meter) Restore(r io.ReadCloser) error {
	var s state
	if err := json.NewDecoder(r).Decode(&s); err != nil {
		return err
	}

	if _, err := os.Stat(m.path("restarted")); err == nil {
		return errors.New("the folder is in use")
	}

	// The ordinal of the harmful change grows with the state.
	if m.has("restores-in-place") {
		for range s.Total / 4 {
			must(m.write("progress", os.O_APPEND, []byte(".")))
		}
		must(m.write("state", os.O_TRUNC, encode(s)))
		m.state = s
		return nil
	}
	return m.store(s)
}

func (s state) Persist(sink raft.SnapshotSink) error { return json.NewEncoder(sink).Encode(s) }
func (state) Release()                               {}

// batcher stores the index only with the last entry of a batch.
type batcher struct{ *meter }

func (b batcher) ApplyBatch(logs []*raft.Log) (replies []any) {
	for i, l := range logs {
		next := b.state
		if l.Index > b.Index && l.Type == raft.LogCommand {
			next.Total += uint64(len(l.Data))
		}
		if i == len(logs)-1 {
			next.Index = max(b.Index, l.Index)
		}
		must(b.store(next))
		replies = append(replies, b.Total)
	}
	return replies
}

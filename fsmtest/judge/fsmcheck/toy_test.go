package fsmcheck_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/image"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
)

// TestLockstepMachine serves the toy that the working directory names. The other tests start this binary for it.
// It lacks the hooks of the standard library, so the tests of cmd/cluster cover the sources and restarts.
func TestLockstepMachine(t *testing.T) {
	dir, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	trait := filepath.Base(dir)
	if strings.Contains(trait, "denied-at-init") {
		errAtInit = writeOutside()
	}
	probe.Watch("shared", &shared)
	probe.Watch("applied", &applied)

	const module = "github.com/lockstep-raft/lockstep"
	machine.Serve(t, machine.Setup{New: func(t *testing.T) any { return newToy(t, trait) },
		ServerFields: []string{"hook"}, Modules: hookedModules(trait),
		Getters: []string{"Item", "Count"},
		Rule:    image.Rule{Modules: []string{module}, Package: module + "/fsmtest/judge/fsmcheck_test"}})
}

var (
	shared  = map[string]string{}
	applied int
	// hidden is not watched, like the variable of a library.
	hidden  = map[string]string{}
	started bool
)

// toy is a correct store of texts, apart from one trait.
type toy struct {
	trait string
	mu    sync.Mutex
	Data  toyData
	// values is Data.Values, or a package variable.
	values     func() map[string]string
	reads      int
	note       string
	isRestored func() bool
}

type toyData struct {
	Values map[string]string
	Owners map[string]string
	Last   uint64
	Frozen bool
}

func newToy(t *testing.T, trait string) raft.FSM {
	if strings.HasPrefix(trait, "shelf-") {
		return newShelf(trait)
	}
	if traits, ok := strings.CutPrefix(trait, "roster "); ok {
		return newRoster(strings.Fields(traits))
	}
	if replies, ok := strings.CutPrefix(trait, "desk-"); ok {
		return &desk{replies: replies}
	}
	if traits, ok := strings.CutPrefix(trait, "gate "); ok {
		return newGate(strings.Fields(traits))
	}
	if traits, ok := strings.CutPrefix(trait, "safe "); ok {
		return newSafe(strings.Fields(traits))
	}
	if version, ok := strings.CutPrefix(trait, "library-"); ok {
		return newLibraryVersion(version)
	}

	m := &toy{trait: trait, Data: toyData{Values: map[string]string{}, Owners: map[string]string{}}}
	m.values = func() map[string]string { return m.Data.Values }
	m.isRestored = func() bool { return false }
	switch trait {
	case "variable", "variable-kept":
		m.values = func() map[string]string { return shared }
	case "hidden-variable":
		m.values = func() map[string]string { return hidden }
	case "starts-once":
		if started {
			panic("reuse of a name")
		}
		started = true
	case "never-starts":
		t.Fatal("the certificate is missing")
	case "starts-slowly":
		time.Sleep(100 * time.Millisecond)
	case "own-port":
		m.note = fmt.Sprint(os.Getpid())
	case "batch-size", "apply-unused", "apply-exits":
		return batchingToy{m}
	case "invariant":
		return ruledToy{m}
	case "remembers", "remembers-and-fails", "remembers-in-state", "drains-local":
		return &rememberingToy{toy: m}
	case "drains-queue", "drains-queue-and-fails":
		return &queueToy{toy: m}
	case "drains-unseen":
		return &journalToy{toy: m, journal: &journal{}}
	case "drains-file-and-counts":
		return &journalToy{toy: m, journal: &journal{}, path: filepath.Join(t.TempDir(), "journal")}
	case "scratch":
		return scratchToy{m, map[string]bool{}}
	case "stale":
		return &staleToy{toy: m}
	case "hook-unset":
		return &hookedToy{toy: m}
	case "hook-lost":
		return &hookedToy{toy: m, hook: func() {}}
	case "drains", "drains-and-fails":
		return drainingToy{m}
	case "drains-file", "drains-file-and-fails":
		return filedToy{m, filepath.Join(t.TempDir(), "lock")}
	}
	return m
}

func (m *toy) Apply(l *raft.Log) any {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.trait == "live-with-index" && l.Index <= m.Data.Last {
		return nil
	}

	op, key, _ := strings.Cut(string(l.Data), " ")
	kind := slices.Index(toyKinds, op)
	if kind < 0 || m.trait == "rejects-most" && kind > 0 {
		return errors.New("unknown command")
	}
	probe.Kind(kind)
	if m.trait == "does-nothing" {
		return nil
	}

	if strings.HasPrefix(m.trait, "denied") && op == "own" {
		if err := os.WriteFile("outside", nil, 0o600); m.trait == "denied-panics" {
			panic(err)
		} else if err != nil {
			return err
		}
	}

	m.Data.Last = l.Index
	m.misbehave(op, key, l)
	if strings.HasPrefix(m.trait, "tosses") {
		m.Data.Owners[key] = toss()
	}
	switch op {
	case "add":
		m.values()[key] += "x" + string(l.Extensions)
	case "delete":
		delete(m.values(), key)
	case "own":
		m.Data.Owners[key] = "someone"
	case "freeze":
		m.Data.Frozen = true
	}
	return len(m.values()[key])
}

var toyKinds = []string{"add", "delete", "own", "freeze"}

func (m *toy) misbehave(op, key string, l *raft.Log) {
	switch _, exists := m.values()[key]; m.trait {
	case "sets":
		m.Data.Last = 0
		delete(m.values(), key)
	case "counts":
		m.reads++
	case "counts-in-variable":
		applied++
	case "address":
		m.Data.Owners["last"] = fmt.Sprint(os.Getpid(), time.Now().UnixNano())
	case "late-write":
		go func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.Data.Owners[key] = "late"
		}()
	case "panics", "exits":
		if op == "delete" && !exists && m.trait == "exits" {
			os.Exit(1)
		} else if op == "delete" && !exists {
			panic("no such key")
		}
	case "exits-after-restore":
		if m.isRestored() && op == "freeze" {
			os.Exit(1)
		}
	case "always-exits":
		os.Exit(1)
	case "changes-entry":
		l.Data[0] = '#'
	}
}

type toySnapshot struct {
	m    *toy
	data []byte
}

func (m *toy) encode() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	saved := m.Data
	saved.Values = m.values()
	switch m.trait {
	case "loses-field", "tosses-and-loses":
		saved.Owners = map[string]string{}
	case "loses-flag":
		saved.Frozen = false
	}
	data, _ := json.Marshal(saved)
	return data
}

// leftover returns what a failed Persist has left in a reused buffer.
func (m *toy) leftover() []byte {
	if m.trait == "dirty-buffer" && m.note != "" && m.Data.Frozen {
		return []byte("rest")
	}
	return nil
}

func (m *toy) Snapshot() (raft.FSMSnapshot, error) {
	switch {
	case strings.HasPrefix(m.trait, "refuses") && len(m.Data.Values) == 0:
		return nil, errors.New("nothing to save")
	case m.trait == "refuses-and-fails" && m.Data.Frozen, m.trait == "never-saves":
		return nil, fmt.Errorf("cannot encode %d values", len(m.Data.Values))
	}
	return toySnapshot{m, append(m.leftover(), m.encode()...)}, nil
}

func (s toySnapshot) Persist(sink raft.SnapshotSink) error {
	if strings.HasPrefix(s.m.trait, "live") {
		s.data = s.m.encode()
	}
	_, err := sink.Write(s.data)
	switch {
	case err != nil && (s.m.trait == "remembers-failure" || s.m.trait == "dirty-buffer"):
		s.m.note = err.Error()
	case s.m.trait == "hides-error":
		_ = sink.Close()
		return nil
	}
	return err
}

func (toySnapshot) Release() {}

func (m *toy) Restore(r io.ReadCloser) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	data, err := io.ReadAll(r)
	switch m.trait {
	case "restore-exits":
		os.Exit(1)
	case "restore-denied":
		err = os.WriteFile("outside", data, 0o600)
	}

	var saved toyData
	if err = cmp.Or(err, json.Unmarshal(data, &saved)); err != nil {
		return err
	}
	if m.trait != "keeps-keys" && m.trait != "variable-kept" {
		clear(m.values())
	}
	if m.trait != "hidden-variable" {
		maps.Copy(m.values(), saved.Values)
	}
	m.isRestored = func() bool { return true }
	m.Data.Owners, m.Data.Last, m.Data.Frozen = saved.Owners, saved.Last, saved.Frozen
	return nil
}

type batchingToy struct{ *toy }

func (m batchingToy) Apply(*raft.Log) any {
	if m.trait == "apply-exits" {
		os.Exit(1)
	}
	panic("raft calls only ApplyBatch")
}

func (m batchingToy) ApplyBatch(logs []*raft.Log) []any {
	answers := make([]any, len(logs))
	for i, l := range logs {
		if l.Type == raft.LogCommand {
			answers[i] = m.toy.Apply(l)
		}
	}
	if m.trait == "batch-size" {
		m.Data.Owners["batch"] = fmt.Sprint(len(logs))
	}
	return answers
}

type ruledToy struct{ *toy }

func (m ruledToy) InvariantShort() error {
	if len(m.Data.Values["a"]) > 2 {
		return errors.New("a is too long")
	}
	return nil
}

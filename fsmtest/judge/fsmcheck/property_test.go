package fsmcheck_test

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmcheck"
	"github.com/lockstep-raft/lockstep/fsmtest/judge/fsmlog"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// drainingToy has properties that destroy what they check.
type drainingToy struct{ *toy }

func (m drainingToy) InvariantDrains() bool {
	defer clear(m.Data.Values)
	return m.trait == "drains-and-fails" || len(m.Data.Values) > 0
}

func (m drainingToy) InvariantShort() bool {
	return m.trait == "drains" || len(m.Data.Values["a"]) != 2
}

func (m drainingToy) AtRestDrains() bool { return m.InvariantDrains() }

// filedToy has a property that leaves a file behind. That fails its next call, or ends the process.
type filedToy struct {
	*toy
	path string
}

func (m filedToy) Apply(l *raft.Log) any {
	if _, err := os.Stat(m.path); err == nil && m.trait == "drains-file-and-fails" {
		os.Exit(1)
	}
	return m.toy.Apply(l)
}

func (m filedToy) InvariantShort() bool {
	isShort := m.trait == "drains-file" || len(m.Data.Values["a"]) != 2
	return os.Mkdir(m.path, 0o700) == nil && isShort
}

// rememberingToy has a property that writes beside the replicated state. Entries write there too.
type rememberingToy struct {
	*toy
	last    int `lockstep:"-"`
	applied int `lockstep:"-"`
}

func (m *rememberingToy) Apply(l *raft.Log) any {
	m.applied++
	return m.toy.Apply(l)
}

func (m *rememberingToy) Restore(r io.ReadCloser) error {
	err := m.toy.Restore(r)
	m.last, m.applied = len(m.Data.Values["a"]), len(m.Data.Values["a"])
	return err
}

func (m *rememberingToy) InvariantSteps() bool {
	before, now := m.last, len(m.Data.Values["a"])
	if m.trait != "drains-local" {
		m.last = now
	}
	switch m.trait {
	case "remembers-and-fails":
		return before != 2 || now != 3
	case "remembers-in-state":
		defer func() { m.Data.Values["seen"] = m.Data.Values["a"] }()
		return len(m.Data.Values["seen"]) != 2 || now != 3
	case "drains-local": // it can be repeated
		defer func() { m.applied = 0 }()
		return m.applied == 0 || m.applied == now
	}
	return now-before <= 1 // it needs its earlier calls
}

// queueToy has a property that drains a local queue. A faulty queue needs two elements to show it.
type queueToy struct {
	*toy
	queue []uint64 `lockstep:"-"`
}

func (m *queueToy) Apply(l *raft.Log) any {
	m.queue = append(m.queue, l.Index)
	if m.trait == "drains-queue-and-fails" {
		slices.Reverse(m.queue)
	}
	return m.toy.Apply(l)
}

func (m *queueToy) InvariantSorted() bool {
	defer func() { m.queue = m.queue[:0] }()
	return slices.IsSorted(m.queue)
}

// journalToy is correct. Its property drains a journal that no image has, in memory or else in the file at path.
type journalToy struct {
	*toy
	path    string   `lockstep:"-"`
	journal *journal `lockstep:"-"`
	checks  int      `lockstep:"-"`
}

type journal struct {
	Log           io.Writer // it makes the walk skip the journal
	added, length int
}

func (m *journalToy) Apply(l *raft.Log) any {
	m.journal.added++
	m.setLength(m.length() + 1)
	return m.toy.Apply(l)
}

func (m *journalToy) length() int {
	data, _ := os.ReadFile(m.path) // a missing file is empty
	return m.journal.length + len(data)
}

func (m *journalToy) setLength(n int) {
	if m.path == "" {
		m.journal.length = n
	} else if err := os.WriteFile(m.path, make([]byte, n), 0o600); err != nil {
		panic(err)
	}
}

func (m *journalToy) InvariantComplete() bool {
	if m.trait == "drains-file-and-counts" {
		m.checks++
	}
	defer m.setLength(0)
	return m.length() == 0 || m.length() == m.journal.added
}

// scratchToy has a property that never clears its scratch map.
type scratchToy struct {
	*toy
	seen map[string]bool
}

func (m scratchToy) InvariantDistinct() bool {
	for _, v := range m.Data.Values {
		m.seen[v] = true
	}
	return len(m.seen) == len(m.Data.Values)
}

// staleToy is broken by a Restore after entries, and then hangs.
type staleToy struct {
	*toy
	isStale bool
}

func (m *staleToy) Restore(r io.ReadCloser) error {
	m.isStale = m.Data.Last > 0
	return m.toy.Restore(r)
}

func (m *staleToy) Apply(l *raft.Log) any {
	if m.isStale {
		<-make(chan bool)
	}
	return m.toy.Apply(l)
}

func (m *staleToy) InvariantFresh() bool { return !m.isStale }

func TestALaterHangHidesNoProperty(t *testing.T) {
	longtest.Require(t, "starts many processes")
	p, o := toyRun(t, "stale")
	log := logOf("add a", "add a", "add a")
	log.Places = &fsmlog.Places{Snapshot: 2, Persist: 2, Lagging: 1}
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{log}, o)
	if word, text := textOf(check(t, result, err)); word != "1 of invariant" {
		t.Errorf("got %s:\n%s", word, text)
	}
}

// The writes of a property neither cause a violation nor hide one, even one that a later entry ends.
func TestPropertiesThatWrite(t *testing.T) {
	for _, c := range []struct{ trait, word, text string }{
		{"drains", "held", "a property seems to write"},
		{"drains-and-fails", "1 of invariant", "InvariantShort failed"},
		{"drains-local", "held", "only after earlier calls of properties, InvariantSteps failed"},
		{"drains-queue", "held", "a property seems to write"},
		{"drains-queue-and-fails", "1 of invariant", "InvariantSorted failed"},
		{"remembers", "held", ""},
		{"remembers-and-fails", "1 of invariant", "InvariantSteps failed"},
		{"remembers-in-state", "undecided", "InvariantSteps fails only after earlier calls"},
		{"drains-unseen", "undecided", "InvariantComplete fails only after earlier calls"},
		{"drains-file-and-counts", "undecided", "InvariantComplete fails only after earlier calls"},
		{"drains-file", "held", "a property seems to write"},
		{"drains-file-and-fails", "1 of invariant", "InvariantShort failed"},
	} {
		t.Run(c.trait, func(t *testing.T) {
			if c.trait != "drains" {
				longtest.Require(t, "starts many processes")
			}
			p, o := toyRun(t, c.trait)
			log := logOf("add a", "add a", "add a")
			log.Places = &fsmlog.Places{Snapshot: 1, Persist: 1}
			result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{log}, o)
			if word, text := textOf(check(t, result, err)); word != c.word || !strings.Contains(text, c.text) {
				t.Errorf("got %s, want %s with %q:\n%s", word, c.word, c.text, text)
			}
		})
	}
}

// A module discards the writes of a property, so a failure that needs them is no defect.
func TestNoPropertyRemembersBesideAModule(t *testing.T) {
	longtest.Require(t, "starts many processes")
	p, o := toyRun(t, "scratch")
	p.IsAdapted = true
	log := logOf("add a", "add a", "add a")
	log.Places = &fsmlog.Places{Snapshot: 1, Persist: 1}
	result, err := fsmcheck.Replay(t.Context(), p, []fsmlog.Log{log}, o)
	if word, text := textOf(check(t, result, err)); word != "held" || !strings.Contains(text, "only after earlier") {
		t.Errorf("got %s:\n%s", word, text)
	}
}

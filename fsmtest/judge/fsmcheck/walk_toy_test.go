package fsmcheck_test

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/fsmtest/judge/machine/probe"
)

// combination opens a safe. Any other command begins it anew, so chance would need 65,000.
var combination = strings.Fields("add own own delete freeze add delete own")

// A safe has a block for each position of the combination, and these.
var (
	wrongBlock, unreachableBlock = len(combination), len(combination) + 1
	safeBlocks                   = len(combination) + 2
)

// safe is a correct machine with probes, apart from its traits.
type safe struct {
	traits []string
	mu     *sync.Mutex
	events chan struct{}
	Data   struct{ Position, Opened, Tries, Alarm int }
}

var lockOfAllSafes sync.Mutex

func newSafe(traits []string) raft.FSM {
	m := &safe{traits: traits, mu: new(sync.Mutex), events: make(chan struct{}, 150)}
	if m.has("shares-lock") {
		m.mu = &lockOfAllSafes
	}
	return m
}

func (m *safe) has(trait string) bool { return slices.Contains(m.traits, trait) }

func (m *safe) Apply(l *raft.Log) any {
	op, _, _ := strings.Cut(string(l.Data), " ")
	probe.Kind(slices.Index(toyKinds, op))
	if m.has("notifies") {
		m.events <- struct{}{}
	}

	if m.has("counts") {
		m.Data.Tries++
		m.Data.Alarm = 0
	}
	if m.has("alarms") && m.Data.Tries == 15 {
		m.Data.Alarm = 1
	}

	m.mu.Lock()
	isWrong := op != combination[m.Data.Position]
	if !isWrong || !m.has("keeps-lock") {
		defer m.mu.Unlock()
	}

	if isWrong {
		probe.Block(wrongBlock)
		if m.has("panics") {
			panic("the leader has checked this")
		}
		m.Data.Position = 0
		return nil
	}

	probe.Block(m.Data.Position)
	if m.Data.Position++; m.Data.Position == len(combination) {
		m.Data.Position, m.Data.Opened = 0, 1
		if m.has("stamps") {
			return os.Getpid() + time.Now().Nanosecond()
		}
	}
	return nil
}

func (m *safe) InvariantShut() error {
	if m.has("must-stay-shut") && m.Data.Opened > 0 {
		return errors.New("it is open")
	}
	return nil
}

func (m *safe) Snapshot() (raft.FSMSnapshot, error) {
	data, err := json.Marshal(m.Data)
	return toySnapshot{m: &toy{}, data: data}, err
}

func (m *safe) Restore(r io.ReadCloser) error { return json.NewDecoder(r).Decode(&m.Data) }

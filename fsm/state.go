package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// CanisterID numbers the canisters of a cluster from 1 in the order of their installation, unless their creator
// specifies a number. A number is never used twice.
type CanisterID uint64

// State is the whole replicated state. A copy of it is a snapshot: the data that it points to never changes once the
// state is published.
type State struct {
	Round        RoundNumber
	Time         int64
	NextSession  SessionID
	NextCanister CanisterID
	Limits       Limits
	// Rules are at least Rules1. Cluster is zero, and the rules are Rules1, if the log has no charter.
	Rules   Rules
	Cluster ClusterIdentity

	sessions  sessionTable
	canisters []*canisterRecord // ascending by ID

	// The parts (parts.go).
	supply    cycleSupply
	requests  requestTable
	specified specifiedIDs
	secret    keySecret
	outcalls  outcallTable
}

// Life is a canister's lifecycle state. Its numbers are those of ic0.canister_status.
type Life uint8

const (
	// Running canisters take messages.
	Running Life = 1
	// Stopping canisters refuse messages and wait for the responses to their calls.
	Stopping Life = 2
	// Stopped canisters refuse messages and have no outstanding calls.
	Stopped Life = 3
)

// String returns the name of the lifecycle state.
func (l Life) String() string {
	names := [...]string{Running: "running", Stopping: "stopping", Stopped: "stopped"}
	if int(l) < len(names) && l != 0 {
		return names[l]
	}
	return fmt.Sprintf("life(%d)", uint8(l))
}

// MarshalText returns the name of the lifecycle state.
func (l Life) MarshalText() ([]byte, error) { return []byte(l.String()), nil }

// UnmarshalText reads the word that MarshalText writes.
func (l *Life) UnmarshalText(text []byte) error {
	for _, known := range []Life{Running, Stopping, Stopped} {
		if known.String() == string(text) {
			*l = known
			return nil
		}
	}
	return fmt.Errorf("unknown life %q", text)
}

// canisterRecord is one immutable entry of the canister table.
type canisterRecord struct {
	ID     CanisterID
	Name   string
	Module canister.ModuleHash
	// Code is the module as it was sent, cut into pages, its last page filled up with zeros; CodeBytes is its length.
	// It is covered by Module, the hash of its bytes.
	Code      memstore.Version
	CodeBytes uint64
	State     canister.State
	// chunks are parts of a module that is yet to come.
	chunks chunkStore
	// Controllers may upgrade, stop, start and delete the canister.
	Controllers [][]byte
	// Limits are the canister's own.
	Limits canister.Limits
	// Rules are those under which its module was installed.
	Rules Rules
	// Version increases with every committed execution and every lifecycle change.
	Version uint64
	Life    Life
	// Timer is the round time from which the global timer is due; 0 for none.
	Timer uint64
	callState
	// The fields of Rules4. Under older rules they are zero.
	Cycles    Cycles
	LowMemory hookStatus
	profile   *profile
	snapshots []*canisterSnapshot // ascending by number

	// live runs the canister: messages on the newest record, queries on any.
	live *canister.Canister
	hash pagetrie.Hash
}

// timerDue reports whether the global timer fires in a round with the given time. The timer is delayed while the
// canister is at its limit of outstanding calls.
func (c *canisterRecord) timerDue(time int64, l *Limits) bool {
	return c.timerRuns(l) && c.Timer <= uint64(max(time, 0))
}

func (c *canisterRecord) timerRuns(l *Limits) bool {
	return c.Life == Running && c.Timer != 0 && uint64(len(c.Calls)) < l.Calls
}

func newState(limits Limits) State {
	return State{NextSession: 1, NextCanister: 1, Limits: limits, Rules: Rules1}
}

func (s *State) search(id CanisterID) (int, bool) {
	return slices.BinarySearchFunc(s.canisters, id, func(c *canisterRecord, id CanisterID) int { return cmp.Compare(c.ID, id) })
}

// canister returns a canister's record, or nil.
func (s *State) canister(id CanisterID) *canisterRecord {
	if i, found := s.search(id); found {
		return s.canisters[i]
	}
	return nil
}

// putCanisters replaces or appends records. It copies the slice, so earlier states are not affected.
func (s *State) putCanisters(records []*canisterRecord) {
	if len(records) == 0 {
		return
	}
	s.canisters = slices.Clone(s.canisters)
	for _, c := range records {
		if i, found := s.search(c.ID); found {
			s.canisters[i] = c
		} else {
			s.canisters = slices.Insert(s.canisters, i, c)
		}
	}
}

// removeCanister takes a record out; the slice is copied.
func (s *State) removeCanister(id CanisterID) {
	if i, found := s.search(id); found {
		s.canisters = slices.Delete(slices.Clone(s.canisters), i, i+1)
	}
}

// canisterNamed returns the record of the named canister, or nil.
func (s *State) canisterNamed(name string) *canisterRecord {
	for _, c := range s.canisters {
		if c.Name == name {
			return c
		}
	}
	return nil
}

package fsm

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-raft/lockstep/canister"
	"github.com/lockstep-raft/lockstep/internal/text/frozen"
	"github.com/lockstep-raft/lockstep/memstore"
	"github.com/lockstep-raft/lockstep/pagetrie"
)

// CanisterID numbers the canisters of a cluster from 1 in the order of their creation, unless their creator specifies a
// number. A number is never used twice.
type CanisterID uint64

// State is the whole replicated state. A copy of it is a snapshot: the data that it points to never changes once the
// state is published.
type State struct {
	Round        RoundNumber
	Time         int64
	NextSession  SessionID
	NextCanister CanisterID
	Limits       Limits
	// Rules is the cluster's rule set, and Cluster its identity. Until a Charter is applied, they are Rules1 and zero.
	Rules   Rules
	Cluster ClusterIdentity

	sessions  sessionTable
	canisters []*canisterRecord // ascending by ID

	// The following fields are the cluster-wide state added since Rules4. Each implements the interface part (parts.go).
	supply    cycleSupply
	requests  requestTable
	specified specifiedIDs
	secret    keySecret
	outcalls  outcallTable
	clock     requestClock // added in Rules5
	sizes     largerSizes
	// The following parts were added in Rules5.
	stops  stopDeadlines
	memory memorySettings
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
	return frozen.Errorf("unknown life %q", text)
}

// canisterRecord is one immutable entry of the canister table.
type canisterRecord struct {
	ID     CanisterID
	Name   string
	Module canister.ModuleHash
	// Code holds the module's bytes as they were sent, stored as pages and padded with zeros. CodeBytes is its length
	// without the padding. The state root covers it through Module, the hash of those bytes.
	Code      memstore.Version
	CodeBytes uint64
	State     canister.State
	// chunks holds the module chunks uploaded with upload_chunk.
	chunks chunkStore
	// Controllers may upgrade, stop, start and delete the canister.
	Controllers [][]byte
	// Limits are this canister's limits. They start as a copy of the cluster's defaults, and do not follow later
	// changes of those.
	Limits canister.Limits
	// Rules is the rule set under which the canister's module was installed.
	Rules Rules
	// Version increases with every committed execution and every lifecycle change.
	Version uint64
	Life    Life
	// Timer is the round time from which the global timer is due; 0 for none.
	Timer uint64
	callState
	// The following fields were added in Rules4. Under older rule sets they are zero.
	Cycles    Cycles
	LowMemory hookStatus
	profile   *profile
	snapshots []*canisterSnapshot // ascending by number

	// live is the canister's running Wasm instance, which the records of successive rounds share. Updates may run only
	// through the newest record; a query may use any record, with that record's State.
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

// putCanisters replaces or inserts records. It copies the slice, so earlier states are not affected.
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

package bolttest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/lockstep-raft/lockstep/raftguard"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

type stores interface {
	raft.LogStore
	raft.StableStore
}

func boltStores(t *testing.T) stores {
	t.Helper()
	s, err := raftboltdb.New(raftboltdb.Options{Path: t.TempDir() + "/raft.db", NoSync: true})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// textStores keep numbers as digits, and return no error for a missing key.
type textStores struct{ stores }

func (s textStores) Get(key []byte) ([]byte, error) {
	value, _ := s.stores.Get(key)
	return value, nil
}

func (s textStores) SetUint64(key []byte, n uint64) error { return s.Set(key, fmt.Append(nil, n)) }

func (s textStores) GetUint64(key []byte) (uint64, error) {
	value, _ := s.Get(key)
	return strconv.ParseUint("0"+string(value), 10, 64)
}

// These are raft's keys in a stable store.
var termKey, voteTermKey, voteKey = []byte("CurrentTerm"), []byte("LastVoteTerm"), []byte("LastVoteCand")

// plainEntries makes a conversion write three batches, of up to 1,024 entries each.
const plainEntries = 2*1024 + 7

// fill writes what plain raft would, with a gap at index 3.
func fill(t *testing.T, s stores) stores {
	t.Helper()
	var entries []*raft.Log
	for i := range uint64(plainEntries) {
		entries = append(entries, &raft.Log{Index: i + 1, Term: 2, Data: fmt.Append(nil, i),
			Extensions: bytes.Repeat([]byte{1}, int(i%7))})
	}
	must(t, errors.Join(s.StoreLogs(slices.Delete(entries, 2, 3)), s.SetUint64(termKey, 3), s.SetUint64(voteTermKey, 2),
		s.Set(voteKey, []byte("n2"))))
	return s
}

// contents returns what raft reads from stores.
func contents(t *testing.T, logs raft.LogStore, stable raft.StableStore) (all []string) {
	t.Helper()
	last, err := logs.LastIndex()
	must(t, err)
	for index := uint64(1); index <= last; index++ {
		var e raft.Log
		if err := logs.GetLog(index, &e); !errors.Is(err, raft.ErrLogNotFound) {
			must(t, err)
			all = append(all, fmt.Sprintf("%d %d %q %x", e.Index, e.Term, e.Data, e.Extensions))
		}
	}

	term, termErr := stable.GetUint64(termKey)
	voteTerm, voteTermErr := stable.GetUint64(voteTermKey)
	vote, err := stable.Get(voteKey)
	must(t, errors.Join(termErr, voteTermErr, err))
	return append(all, fmt.Sprint(term, voteTerm, vote))
}

var errCrash = errors.New("crash")

// crashing fails after a number of writes.
type crashing struct {
	stores
	left int
}

func (c *crashing) write(do func() error) error {
	if c.left--; c.left < 0 {
		return errCrash
	}
	return do()
}

func (c *crashing) StoreLogs(entries []*raft.Log) error {
	return c.write(func() error { return c.stores.StoreLogs(entries) })
}

func (c *crashing) Set(key, value []byte) error {
	return c.write(func() error { return c.stores.Set(key, value) })
}

func (c *crashing) SetUint64(key []byte, n uint64) error {
	return c.write(func() error { return c.stores.SetUint64(key, n) })
}

// Either conversion may crash after any write, and be followed by either one.
func TestConversionsKeepEverything(t *testing.T) {
	conversions := map[string]func(raft.LogStore, raft.StableStore) error{"adopt": raftguard.Adopt,
		"release": raftguard.Release}
	kinds := map[string]func() stores{"memory": func() stores { return raft.NewInmemStore() },
		"bolt": func() stores { return boltStores(t) },
		"text": func() stores { return textStores{raft.NewInmemStore()} }}
	for kind, open := range kinds {
		plain := fill(t, open())
		want := contents(t, plain, plain)
		for _, order := range [][2]string{{"adopt", "adopt"}, {"adopt", "release"}, {"release", "adopt"},
			{"release", "release"}} {
			for writes, err := 0, errCrash; err != nil; writes++ {
				s := fill(t, open())
				if order[0] == "release" {
					must(t, raftguard.Adopt(s, s))
				}
				c := &crashing{s, writes}
				if err = conversions[order[0]](c, c); !errors.Is(err, errCrash) {
					must(t, err)
				}
				must(t, conversions[order[1]](s, s))
				logs, stable := raft.LogStore(s), raft.StableStore(s)
				if order[1] == "adopt" {
					logs, stable = raftguard.CheckedLog(s), raftguard.CheckedStable(s)
				}
				if !slices.Equal(contents(t, logs, stable), want) {
					t.Fatalf("%s: %v with a crash after %d writes has changed the data", kind, order, writes)
				}
				if order[1] == "adopt" {
					must(t, openGuards(logs, stable)) // fails if a key of the guards is missing
				}
			}
		}
	}
}

func TestAdoptionHappensOnce(t *testing.T) {
	s := fill(t, boltStores(t))
	must(t, raftguard.Adopt(s, s))
	must(t, raftguard.Adopt(raftguard.CheckedLog(s), raftguard.CheckedStable(s)))
	must(t, s.StoreLog(&raft.Log{Index: 5, Term: 2}))
	must(t, raftguard.Adopt(s, s))
	if err := raftguard.CheckedLog(s).GetLog(5, new(raft.Log)); !raftguard.IsLoss(err) {
		t.Errorf("an entry without a checksum: %v", err)
	}
	before := contents(t, s, s)
	if err := raftguard.Release(s, s); !raftguard.IsLoss(err) || !slices.Equal(contents(t, s, s), before) {
		t.Errorf("Release has changed a corrupt log: %v", err)
	}
	if term, err := s.GetUint64(termKey); term != 3 {
		t.Errorf("plain raft reads the term %d, want 3: %v", term, err)
	}
}

type monotonic struct{ stores }

func (monotonic) IsMonotonic() bool { return true }

// openGuards opens the guards on the stores, and closes them again.
func openGuards(logs raft.LogStore, stable raft.StableStore) error {
	_, transport := raft.NewInmemTransport("")
	g, err := raftguard.Open(raftguard.Config{FSM: new(raft.MockFSM), Logs: logs, Stable: stable,
		Snapshots: raft.NewInmemSnapshotStore(), Transport: transport})
	if err == nil {
		err = g.Close()
	}
	return err
}

func TestPlainDataIsNoLoss(t *testing.T) {
	s := fill(t, boltStores(t))
	want := contents(t, s, s)
	layered := struct{ raft.LogStore }{raftguard.CheckedLog(s)}
	err := openGuards(layered, raftguard.CheckedStable(s))
	if !errors.Is(err, raftguard.ErrNotAdopted) || raftguard.IsLoss(err) {
		t.Errorf("with a layer above CheckedLog: %v", err)
	}
	if err := openGuards(raftguard.CheckedLog(monotonic{s}), raftguard.CheckedStable(s)); err == nil ||
		raftguard.IsLoss(err) {
		t.Errorf("with a monotonic log: %v", err)
	}
	if err := openGuards(raftguard.CheckedLog(s), raftguard.StrictStable(s)); !raftguard.IsLoss(err) {
		t.Errorf("with a strict store: %v", err)
	}
	must(t, openGuards(s, s))
	must(t, openGuards(raftguard.CheckedLog(s), raftguard.CheckedStable(s)))
	if !slices.Equal(contents(t, raftguard.CheckedLog(s), raftguard.CheckedStable(s)), want) {
		t.Error("the data has changed")
	}
}

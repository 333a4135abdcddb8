package raftguard

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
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

const plainEntries = 2*convertEntries + 7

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
	must(t, eachEntry(logs, func(e *raft.Log) error {
		all = append(all, fmt.Sprintf("%d %d %q %x", e.Index, e.Term, e.Data, e.Extensions))
		return nil
	}))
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
	conversions := map[string]func(raft.LogStore, raft.StableStore) error{"adopt": Adopt, "release": Release}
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
					must(t, Adopt(s, s))
				}
				c := &crashing{s, writes}
				if err = conversions[order[0]](c, c); !errors.Is(err, errCrash) {
					must(t, err)
				}
				must(t, conversions[order[1]](s, s))
				logs, stable := raft.LogStore(s), raft.StableStore(s)
				if order[1] == "adopt" {
					logs, stable = CheckedLog(s), CheckedStable(s)
					must(t, initStable(stable, true))
				}
				if !slices.Equal(contents(t, logs, stable), want) {
					t.Fatalf("%s: %v with a crash after %d writes has changed the data", kind, order, writes)
				}
			}
		}
	}
}

func TestAdoptionHappensOnce(t *testing.T) {
	s := fill(t, boltStores(t))
	must(t, Adopt(s, s))
	must(t, Adopt(CheckedLog(s), CheckedStable(s)))
	must(t, s.StoreLog(&raft.Log{Index: 5, Term: 2}))
	must(t, Adopt(s, s))
	if err := CheckedLog(s).GetLog(5, new(raft.Log)); !IsLoss(err) {
		t.Errorf("an entry without a checksum: %v", err)
	}
	before := contents(t, s, s)
	if err := Release(s, s); !IsLoss(err) || !slices.Equal(contents(t, s, s), before) {
		t.Errorf("Release has changed a corrupt log: %v", err)
	}
	if term, err := s.GetUint64(termKey); term != 3 {
		t.Errorf("plain raft reads the term %d, want 3: %v", term, err)
	}
}

type monotonic struct{ stores }

func (monotonic) IsMonotonic() bool { return true }

func TestPlainDataIsNoLoss(t *testing.T) {
	open := func(logs raft.LogStore, stable raft.StableStore) error {
		_, transport := raft.NewInmemTransport("")
		g, err := Open(Config{FSM: new(raft.MockFSM), Logs: logs, Stable: stable,
			Snapshots: raft.NewInmemSnapshotStore(), Transport: transport})
		if err == nil {
			err = g.Close()
		}
		return err
	}
	s := fill(t, boltStores(t))
	want := contents(t, s, s)
	if err := open(struct{ raft.LogStore }{CheckedLog(s)}, CheckedStable(s)); !errors.Is(err, ErrNotAdopted) ||
		IsLoss(err) {
		t.Errorf("with a layer above CheckedLog: %v", err)
	}
	if err := open(CheckedLog(monotonic{s}), CheckedStable(s)); err == nil || IsLoss(err) {
		t.Errorf("with a monotonic log: %v", err)
	}
	if err := open(CheckedLog(s), StrictStable(s)); !IsLoss(err) {
		t.Errorf("with a strict store: %v", err)
	}
	must(t, open(s, s))
	must(t, open(CheckedLog(s), CheckedStable(s)))
	if !slices.Equal(contents(t, CheckedLog(s), CheckedStable(s)), want) {
		t.Error("the data has changed")
	}
}

// The fixtures are the term 9, and the seals of entry 7 of term 3 with the data "x".
func TestStoredFormats(t *testing.T) {
	got, disk := map[string]string{}, raft.NewInmemStore()
	for name, stable := range map[string]raft.StableStore{"value 1": StrictStable(disk),
		"value 2": CheckedStable(disk)} {
		must(t, stable.SetUint64(termKey, 9))
		stored, _ := disk.Get(termKey)
		got[name] = hex.EncodeToString(stored)
		for _, reader := range []raft.StableStore{StrictStable(disk), CheckedStable(disk)} {
			if term, err := reader.GetUint64(termKey); term != 9 {
				t.Errorf("%s is read as %d: %v", name, term, err)
			}
		}
	}
	for name, extensions := range map[string]string{"entry 1": "", "entry 2": "own"} {
		e := raft.Log{Index: 7, Term: 3, Data: []byte("x"), Extensions: []byte(extensions)}
		must(t, errors.Join(CheckedLog(disk).StoreLog(&e), disk.GetLog(7, &e)))
		got[name] = hex.EncodeToString(e.Extensions)
	}
	want := map[string]string{
		"value 1": "01eaaf76f20000000000000009",
		"value 2": "0000000000000009fdb1f0c502",
		"entry 1": "01f7a6b35f",
		"entry 2": "02977710136f776e",
	}
	if !maps.Equal(got, want) {
		t.Errorf("stored %v, want %v", got, want)
	}
}

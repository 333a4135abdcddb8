package raftguard

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// entryCorruptions are single-bit corruptions of a stored entry, each with its expected error.
var entryCorruptions = []struct {
	part, want string
	flip       func(e *raft.Log)
}{
	{"index", "it says that it is entry", func(e *raft.Log) { e.Index ^= 1 << 40 }},
	{"term", "its checksum does not match its", func(e *raft.Log) { e.Term ^= 1 }},
	{"type", "its checksum does not match its", func(e *raft.Log) { e.Type ^= 1 }},
	{"data", "its checksum does not match its", func(e *raft.Log) { e.Data[len(e.Data)/2] ^= 0x20 }},
	{"last byte", "its checksum does not match its", func(e *raft.Log) { e.Data[len(e.Data)-1] ^= 1 }},
	{"checksum", "its checksum does not match its", func(e *raft.Log) { e.Extensions[3] ^= 8 }},
	{"version", "it has no checksum", func(e *raft.Log) { e.Extensions[0] ^= 2 }},
	{"no checksum", "it has no checksum", func(e *raft.Log) { e.Extensions = nil }},
}

func TestCheckedLogNamesDamage(t *testing.T) {
	disk := shelf{}
	log := CheckedLog(disk)
	for _, kind := range []raft.LogType{raft.LogCommand, raft.LogConfiguration, raft.LogNoop, raft.LogBarrier} {
		for _, d := range entryCorruptions {
			entry := raft.Log{Index: 7, Term: 3, Type: kind, Data: []byte("what was written")}
			if err := log.StoreLog(&entry); err != nil {
				t.Fatal(err)
			}
			if entry.Extensions != nil {
				t.Fatal("the checksum is in raft's own entry: it would be sent to other replicas")
			}
			var got, raw raft.Log
			if err := log.GetLog(7, &got); err != nil || got.Term != 3 || got.Type != kind || !bytes.Equal(got.Data, entry.Data) || got.Extensions != nil {
				t.Fatalf("a sound entry: %+v, %v", got, err)
			}
			if err := disk.GetLog(7, &raw); err != nil {
				t.Fatal(err)
			}
			d.flip(&raw)
			at := &raw
			if raw.Index != 7 { // what lies at 7 says that it is another one
				at = &raft.Log{Index: 7}
			}
			if err := disk.StoreLog(at); err != nil {
				t.Fatal(err)
			}
			under := raft.LogStore(disk)
			if at != &raw {
				under = lyingIndex{disk, raw}
			}
			err := CheckedLog(under).GetLog(7, new(raft.Log))
			if !IsLoss(err) || !strings.Contains(err.Error(), "log entry 7 is corrupt: "+d.want) {
				t.Errorf("%v, %s: %v", kind, d.part, err)
			}
		}
	}
	if err := log.GetLog(8, new(raft.Log)); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("an entry that is not there: %v", err)
	}
}

func TestCheckedLogKeepsExtensions(t *testing.T) {
	disk := raft.NewInmemStore()
	log, want := CheckedLog(disk), []string{"part 1", "", "the last part"}
	var entries []*raft.Log
	for i, text := range want {
		entries = append(entries, &raft.Log{Index: uint64(i + 1), Data: []byte("x"), Extensions: []byte(text)})
	}
	must(t, log.StoreLogs(entries))
	var e raft.Log
	for i, text := range want {
		if err := log.GetLog(uint64(i+1), &e); err != nil || string(e.Extensions) != text {
			t.Errorf("entry %d has the extensions %q, want %q: %v", i+1, e.Extensions, text, err)
		}
	}
	must(t, disk.GetLog(1, &e))
	for i := range e.Extensions {
		e.Extensions[i] ^= 1
		if err := log.GetLog(1, new(raft.Log)); !IsLoss(err) {
			t.Errorf("with byte %d changed: %v", i, err)
		}
		e.Extensions[i] ^= 1
	}
}

// lyingIndex returns an entry with a different index than requested.
type lyingIndex struct {
	raft.LogStore
	entry raft.Log
}

func (l lyingIndex) GetLog(_ uint64, out *raft.Log) error {
	*out = l.entry
	return nil
}

// Corruption stops the replica before raft sees the entry. Raft gets a harmless placeholder instead.
func TestDamagedEntryIsNotReadOut(t *testing.T) {
	store := raft.NewInmemStore()
	fence := NewFence()
	log := &guardedLog{under: CheckedLog(store), fence: fence}
	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: []byte("members")}, {Index: 2, Term: 1, Data: []byte("round")}}
	if err := log.StoreLogs(entries); err != nil {
		t.Fatal(err)
	}
	var raw raft.Log
	if err := store.GetLog(1, &raw); err != nil {
		t.Fatal(err)
	}
	raw.Data = []byte("nembers")
	if err := store.StoreLog(&raw); err != nil {
		t.Fatal(err)
	}
	var got raft.Log
	if err := log.GetLog(2, &got); err != nil || string(got.Data) != "round" || fence.Err() != nil {
		t.Errorf("entry 2: %v, %v, %v", got, err, fence.Err())
	}
	if err := log.GetLog(3, &got); !errors.Is(err, raft.ErrLogNotFound) || fence.Err() != nil {
		t.Errorf("entry 3: %v, %v", err, fence.Err())
	}
	if err := log.GetLog(1, &got); err != nil || got.Type != raft.LogNoop || !IsLoss(fence.Err()) {
		t.Errorf("entry 1: %v, %v, ended by %v", got, err, fence.Err())
	}
}

// A wrong term at the checkpoint is corruption. Treated as a conflict, it would truncate committed entries.
func TestDamagedTermCutsNothingOff(t *testing.T) {
	store := raft.NewInmemStore()
	log := CheckedLog(store)
	for i := uint64(1); i <= 9; i++ {
		if err := log.StoreLog(&raft.Log{Index: i, Term: 3}); err != nil {
			t.Fatal(err)
		}
	}
	var raw raft.Log
	if err := store.GetLog(5, &raw); err != nil {
		t.Fatal(err)
	}
	raw.Term = 2
	if err := store.StoreLog(&raw); err != nil {
		t.Fatal(err)
	}
	if _, err := reconcileLog(log, raft.SnapshotMeta{Index: 5, Term: 3}); !IsLoss(err) {
		t.Errorf("fit to the checkpoint: %v", err)
	}
	if err := truncateConflict(newConflictError(5, 3), log); !IsLoss(err) {
		t.Errorf("cut: %v", err)
	}
	if last, err := log.LastIndex(); err != nil || last != 9 {
		t.Errorf("the log ends at %d, %v", last, err)
	}
}

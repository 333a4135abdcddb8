package wal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/lockstep-raft/lockstep/raftguard"
)

// model is what a log must hold.
type model struct {
	entries map[uint64]raft.Log
	values  map[string]string
}

func (m model) clone() model { return model{maps.Clone(m.entries), maps.Clone(m.values)} }

// observe reads everything, through the checksums that a replica gives its entries.
func observe(l *Log) (model, error) {
	m := model{map[uint64]raft.Log{}, map[string]string{}}
	first, last := l.span()
	for index := first; index <= last; index++ {
		var e raft.Log
		if err := raftguard.CheckedLog(l).GetLog(index, &e); err == nil {
			e.AppendedAt = time.Time{} // no checksum covers it
			m.entries[index] = e
		} else if !errors.Is(err, raft.ErrLogNotFound) {
			return m, err
		}
	}
	for _, key := range []string{"0", "1"} {
		if value, err := l.Get([]byte(key)); err == nil {
			m.values[key] = string(value)
		}
	}
	return m, nil
}

// change applies one random change to both the log and the model.
func change(r *rand.Rand, l *Log, m model) error {
	first, last := l.span()
	switch kind := r.IntN(8); {
	case kind == 0:
		key, value := fmt.Sprint(r.IntN(2)), fmt.Sprint(r.Uint64())
		m.values[key] = value
		return l.Set([]byte(key), []byte(value))
	case kind <= 3:
		low, high := first, first+r.Uint64N(last-first+1)
		if kind == 1 {
			low, high = high, last
		}
		maps.DeleteFunc(m.entries, func(index uint64, _ raft.Log) bool { return low <= index && index <= high })
		return l.DeleteRange(low, high)
	}
	var batch []*raft.Log
	from := max(last+r.Uint64N(3), 1) // over the last entry, behind it, or behind a gap
	for i := range 1 + r.Uint64N(3) {
		e := raft.Log{Index: from + i, Term: r.Uint64(), Data: bytes.Repeat(be.AppendUint64(nil, r.Uint64()), 1+r.IntN(1<<r.IntN(15)))}
		m.entries[e.Index], batch = e, append(batch, &e)
	}
	return raftguard.CheckedLog(l).StoreLogs(batch)
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// After a crash at any write, including during recovery, the log holds everything acknowledged. The change in progress
// is complete or absent.
func TestCrashesLoseNothing(t *testing.T) {
	for seed := range uint64(20) {
		r, d := rand.New(rand.NewPCG(seed, 0)), newFakeDisk()
		acknowledged := must(observe(must(d.open())))
		tried := acknowledged
		for restart := range 100 {
			d.left = 1 + r.IntN(30)
			l, err := d.open()
			if err == nil {
				found, err := observe(l)
				if err != nil || !reflect.DeepEqual(found, acknowledged) && !reflect.DeepEqual(found, tried) {
					t.Fatalf("seed %d, life %d: the log holds something else than was written (%v)", seed, restart, err)
				}
				tried = found
			}
			for err == nil {
				acknowledged, tried = tried, tried.clone()
				err = change(r, l, tried)
			}
			if !errors.Is(err, errPlanted) {
				t.Fatalf("seed %d, life %d: %v", seed, restart, err)
			}
			d.crash(r)
		}
	}
}

// The power fails while freed slots are overwritten, and all but the head reaches the disk. The head on disk must not need those slots,
// also if the compaction's sync had failed.
func TestSlotsAreFreedBehindADurableHead(t *testing.T) {
	for failAt, failed := 1, true; failed; failAt++ {
		d, data := newFakeDisk(), make([]byte, 2*slotBytes)
		l := must(d.open())
		must(0, l.StoreLog(&raft.Log{Index: 1, Data: data}))
		d.left = failAt
		failed = l.DeleteRange(1, 1) != nil
		if d.left = -1; failed {
			d.writeBack(func() bool { return false })
			l = must(d.open())
		}
		must(0, l.stream.write(l.end, data))
		delete(d.dirty, 0)
		must(0, d.Sync())
		d.cache = bytes.Clone(d.platter)
		if _, err := d.open(); err != nil {
			t.Errorf("failure at step %d of the compaction: %v", failAt, err)
		}
	}
}

// Corruption is reported or has no effect. In particular, it never looks like a torn last record.
func TestDamageIsNeverSilent(t *testing.T) {
	reported := 0
	for seed := range uint64(20) {
		r, d := rand.New(rand.NewPCG(seed, 1)), newFakeDisk()
		l := must(d.open())
		want, newest := must(observe(l)), l.end
		for range 30 {
			newest = l.end
			must(0, change(r, l, want))
		}
		for try := range 60 {
			hurt := &fakeDisk{cache: bytes.Clone(d.cache)}
			at, _, _ := l.stream.locate(newest + position(r.Uint64N(uint64(l.end-newest))))
			if try%2 == 0 {
				at = r.Int64N(int64(len(d.cache)))
			}
			switch block := hurt.cache[at&^4095:][:4096]; r.IntN(4) {
			case 0:
				hurt.cache[at] ^= 1 << r.IntN(8)
			case 1:
				clear(block)
			case 2:
				copy(block, d.cache[r.IntN(len(d.cache))&^4095:])
			case 3:
				hurt.cache = hurt.cache[:at]
			}
			var got model
			opened, err := load(hurt, int64(len(hurt.cache)))
			if err == nil {
				got, err = observe(opened)
			}
			if errors.As(err, new(*DamageError)) || errors.As(err, new(*raftguard.EntryError)) {
				reported++
			} else if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, try %d: damage at byte %d changed the log, and the error is %v", seed, try, at, err)
			}
		}
	}
	if reported < 500 {
		t.Errorf("only %d of 1200 damages were told: the test misses what the file holds", reported)
	}
}

func TestOneSyncAnAppendAndSlotsAreUsedAgain(t *testing.T) {
	d := newFakeDisk()
	l := must(d.open())
	for index := uint64(1); index <= 2000; index++ {
		before := d.syncs
		must(0, l.StoreLog(&raft.Log{Index: index, Data: make([]byte, 10_000)}))
		if d.syncs != before+1 {
			t.Fatalf("entry %d took %d syncs", index, d.syncs-before)
		}
		if index%50 == 0 {
			must(0, l.DeleteRange(1, index-50))
		}
	}
	if len(d.cache) > 1_500_000 {
		t.Errorf("the file has %d bytes for at most 1 000 000 of entries", len(d.cache))
	}
}

func TestNothingIsWrittenAfterAFailure(t *testing.T) {
	d := newFakeDisk()
	l := must(d.open())
	d.left = 1
	first := l.SetUint64([]byte("term"), 1)
	d.left = -1
	if second := l.SetUint64([]byte("term"), 2); !errors.Is(first, errPlanted) || !errors.Is(second, errPlanted) {
		t.Errorf("errors: %v, then %v", first, second)
	}
}

// A real file keeps every field. Readers concurrent with appends and compaction get their own entry or none.
func TestFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	must(0, Create(path))
	l := must(Open(path))
	entry := func(index uint64) raft.Log {
		return raft.Log{Index: index, Term: 3, Type: raft.LogBarrier, Data: bytes.Repeat([]byte{byte(index)}, 40_000), Extensions: []byte("x"), AppendedAt: time.Unix(5, 6)}
	}
	var readers sync.WaitGroup
	for index := uint64(2); index <= 20; index++ {
		readers.Go(func() {
			for got, n := (raft.Log{}), 0; n < 200 && l.GetLog(index-1, &got) == nil; n++ {
				if !reflect.DeepEqual(got, entry(index-1)) {
					t.Errorf("entry %d was read wrongly", index-1)
				}
			}
		})
		must(0, errors.Join(l.StoreLog(new(entry(index))), l.DeleteRange(0, index-1)))
	}
	readers.Wait()
	must(0, errors.Join(l.SetUint64([]byte("term"), 9), l.Close()))
	l = must(Read(path))
	defer l.Close()
	var got raft.Log
	if err := l.GetLog(20, &got); err != nil || !reflect.DeepEqual(got, entry(20)) || must(l.GetUint64([]byte("term"))) != 9 {
		t.Errorf("the file lost something: %v", err)
	}
	data := must(os.ReadFile(path))
	for bit := range 32 {
		flipped := bytes.Clone(data[:headBytes])
		be.PutUint32(flipped[8:], Version^1<<bit)
		if _, err := readHead(bytes.NewReader(flipped)); !errors.As(err, new(*DamageError)) {
			t.Errorf("bit %d of the version is flipped: %v", bit, err)
		}
	}
	data[11] = 2
	be.PutUint32(data[44:], crc32.Checksum(data[:44], castagnoli))
	must(0, os.WriteFile(path, data, 0o600))
	if _, err := Open(path); !errors.As(err, new(*VersionError)) || !bytes.Equal(must(os.ReadFile(path)), data) {
		t.Errorf("version 2: %v", err)
	}
	data[8], data[11] = 1, Version
	must(0, os.WriteFile(path, data, 0o600))
	if _, err := Open(path); !errors.As(err, new(*DamageError)) {
		t.Errorf("a wrong checksum and a version that no release has: %v", err)
	}
}

// FuzzRecord gives any table a valid checksum, so that the decoders behind the checksum are reached.
func FuzzRecord(f *testing.F) {
	f.Add(appendRow(nil, rowEntry, 1, entryHeadBytes+1), []byte("a"))
	f.Add(appendRow(appendRow(nil, rowEntry, 2, 3), rowEntry, 1, entryHeadBytes-3), []byte{})
	f.Add(appendRow(nil, rowValue, 1<<63, 1<<63), []byte{})
	f.Fuzz(func(t *testing.T, table, data []byte) {
		d := newFakeDisk()
		must(0, must(d.open()).append(table, []*raft.Log{{Data: data}}))
		l, err := d.open()
		if err == nil {
			err = l.Entries(func(index uint64, _ []byte) error { return l.GetLog(index, new(raft.Log)) })
		}
		if err != nil && !errors.As(err, new(*DamageError)) {
			t.Error(err)
		}
	})
}

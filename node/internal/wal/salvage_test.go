package wal

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
)

// The head holds nothing that a reader cannot recover, also after truncations and with reused slots.
func TestSalvageFindsEveryRecord(t *testing.T) {
	for seed := range uint64(40) {
		r, d := rand.New(rand.NewPCG(seed, 2)), newFakeDisk()
		must(0, head{salt: r.Uint64()}.write(d))
		l := must(d.open())
		want := must(observe(l))
		for range 1 + 3*seed {
			must(0, change(r, l, want))
		}
		clear(d.cache[:sectorBytes])
		if got := must(observe(must(salvage(d, int64(len(d.cache)))))); !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: salvaged %d entries, want %d", seed, len(got.entries), len(want.entries))
		}
	}
}

// The lost record replaced entry 1. The old entry 1 and entry 2 were never one log.
func TestSalvageJoinsNothingAcrossALostRecord(t *testing.T) {
	d := newFakeDisk()
	l := must(d.open())
	must(0, l.StoreLog(&raft.Log{Index: 1, Term: 1}))
	lost, _, _ := l.stream.locate(l.end)
	must(0, l.StoreLog(&raft.Log{Index: 1, Term: 2}))
	must(0, l.StoreLog(&raft.Log{Index: 2, Term: 2}))
	clear(d.cache[:sectorBytes])
	clear(d.cache[lost:][:frameBytes])
	if first, last := must(salvage(d, int64(len(d.cache)))).span(); first != 2 || last != 2 {
		t.Errorf("salvaged entries %d to %d, want only 2", first, last)
	}
}

// The documented double fault drops the newest record. The same corruption of any older record is detected.
func TestDoubleFaultHidesOnlyTheNewestRecord(t *testing.T) {
	d := newFakeDisk()
	l := must(d.open())
	var starts []position
	for index := range uint64(3) {
		starts = append(starts, l.end)
		must(0, l.StoreLog(&raft.Log{Index: index + 1}))
	}
	for i, start := range starts {
		after := &fakeDisk{cache: bytes.Clone(d.platter)} // the power fails
		at, _, _ := l.stream.locate(start)
		clear(after.cache[at:][:frameBytes])
		if _, err := load(after, int64(len(after.cache))); (err == nil) != (i == len(starts)-1) {
			t.Errorf("record %d is corrupt: error %v", i+1, err)
		}
	}
}

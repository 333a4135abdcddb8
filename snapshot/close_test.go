package snapshot

import (
	"errors"
	"math/rand/v2"
	"os"
	"testing"
)

// Closing a store aborts the checkpoint being written: WriteState returns early and leaves nothing behind. Published
// checkpoints stay readable.
func TestCloseGivesUpCheckpoint(t *testing.T) {
	s := openTestStore(t, Config{})
	old := randomModel(rand.New(rand.NewPCG(1, 1)), 100)
	id := write(t, s, 1, old)
	k := createSink(t, s, 2)
	page := Page{Bytes: append(make([]byte, PageSize-1), 1)}
	yielded := uint64(0)
	memory := Memory{Name: "endless", Size: 1 << 24, Pages: func(yield func(uint64, Page) bool) {
		for ; yielded < 1<<17 && yield(yielded, page); yielded++ {
			if yielded == batchPages+1 {
				if err := s.Close(); err != nil {
					t.Error(err)
				}
			}
		}
	}}
	if err := k.WriteState(State{Round: 2, Memories: []Memory{memory}}); !errors.Is(err, ErrClosed) || yielded > 3*batchPages {
		t.Errorf("error %v after %d pages", err, yielded)
	}
	if err := k.Close(); !errors.Is(err, ErrClosed) {
		t.Error(err)
	}
	checkNewest(t, s, id, old)
	if names, err := os.ReadDir(s.config.Dir); err != nil || len(names) != 1 {
		t.Errorf("the store has %v, error %v", names, err)
	}
}

// A merge that finds the store closed ends without a checkpoint.
func TestCloseGivesUpMerge(t *testing.T) {
	s := openTestStore(t, Config{})
	m := randomModel(rand.New(rand.NewPCG(1, 1)), 100)
	write(t, s, 1, m)
	for page := range uint64(60) {
		m.memories["canister-7"].set(page, page+1)
	}
	id := write(t, s, 2, m)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Merge(); !errors.Is(err, ErrClosed) {
		t.Error(err)
	}
	checkNewest(t, s, id, m)
}

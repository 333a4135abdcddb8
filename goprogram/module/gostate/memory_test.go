package gostate

import (
	"encoding/binary"
	"testing"
)

// TestFetchesBeyondTheCache alternates between two pages that have the same place in the cache. The work limits of
// searches count on the steps without KeepPages.
func TestFetchesBeyondTheCache(t *testing.T) {
	var fetches int64
	memory := Memory{Pages: 2 * cachedPages, ReadPage: func(page uint64, buf []byte) error {
		fetches++
		binary.LittleEndian.PutUint64(buf, page)
		return nil
	}}
	s := newState(&Program{}, memory)

	const reads = 10
	for _, c := range []struct {
		keep    bool
		fetches int64
	}{
		{keep: true, fetches: 2},
		{keep: false, fetches: reads},
	} {
		fetches = 0
		s.begin(Options{KeepPages: c.keep})
		for i := range uint64(reads) {
			page := i % 2 * cachedPages
			if got := s.mem.word(page * PageSize); got != page {
				t.Fatalf("KeepPages %v: page %d reads as page %d", c.keep, page, got)
			}
		}

		steps, wantSteps := defaultSteps-s.mem.steps, reads+c.fetches*pageSteps
		if fetches != c.fetches || steps != wantSteps {
			t.Errorf("KeepPages %v: %d fetches and %d steps, want %d and %d", c.keep, fetches, steps, c.fetches,
				wantSteps)
		}
	}
}

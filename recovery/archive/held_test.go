package archive_test

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/lockstep-raft/lockstep/recovery/archive"
)

func TestAReaderOutlivesItsFiles(t *testing.T) {
	f := newFixture(t)
	a, err := archive.Read(t.Context(), f.dir)
	must(t, err)
	defer a.Close()

	must(t, f.prune(1000))
	f.expect("10-12")
	must(t, a.Spans[0].Bases[0].Check())
	if got := f.describe(a); got != "2-12" {
		t.Errorf("the earlier reader has %q", got)
	}
}

// Whenever a reader begins, it sees a valid archive.
func TestReadersDuringExpiry(t *testing.T) {
	f := newFixture(t)
	var readers sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer readers.Wait()
	defer stop()
	readers.Go(func() {
		for ctx.Err() == nil {
			a, err := archive.Read(t.Context(), f.dir)
			if err != nil || len(a.Spans) != 1 || a.Corruption != nil {
				t.Errorf("got %+v, %v", a, err)
				return
			}
			a.Close()
		}
	})

	for round := 13; round < 40; round++ {
		for range 5 { // each restart begins a segment
			f.restart()
			f.Archive(f.w, round)
		}
		f.AddBase(f.w)
		f.Archive(f.w, round)
		must(t, f.prune(1000))
	}
}

// bytesRead returns what this process has read so far.
func bytesRead(t *testing.T) (n int64) {
	text, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skip("the kernel does not count reads:", err)
	}
	_, err = fmt.Sscanf(string(text), "rchar: %d", &n)
	must(t, err)
	return n
}

// The rounds are never replayed, so they need not be valid.
func TestReadersReadLittle(t *testing.T) {
	f := newFixture(t)
	mark := f.Mark()
	const segments, rounds, roundBytes = 4, 16, 512 << 10
	for i := range segments * rounds {
		if i%rounds == 0 {
			f.restart()
		}
		mark.Round++
		must(t, f.w.Append(mark, func(add func(archive.Record) error) error {
			return add(archive.Record{Data: make([]byte, roundBytes)})
		}))
	}

	before := bytesRead(t)
	a, err := archive.Skim(t.Context(), f.dir, 0)
	must(t, err)
	defer a.Close()
	skimmed := bytesRead(t)
	if n := (skimmed - before) / roundBytes; n > rounds+1 || a.Spans[0].Last.Round != mark.Round {
		t.Errorf("a skim reads %d rounds, and finds %v", n, a.Spans)
	}

	for _, err := range a.Spans[0].Records(mark.Round) {
		must(t, err)
	}
	if n := (bytesRead(t) - skimmed) / roundBytes; n > 3 {
		t.Errorf("a lookup of the last round reads %d", n)
	}
}

package report

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/lockstep-raft/lockstep/chaos/check"
	"github.com/lockstep-raft/lockstep/chaos/history"
	"github.com/lockstep-raft/lockstep/chaos/internal/synth"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
)

// roundEvents returns the events of one update that two replicas apply.
func roundEvents(round uint64) []history.Event {
	at, root := time.Duration(round)*time.Millisecond, synth.Root(round)
	return []history.Event{
		{At: at, Kind: history.Invoked, Class: history.Update, Op: round, Session: 1, Sequence: round},
		{At: at, Kind: history.Applied, Node: 1, Index: round, Round: round, Root: root},
		{At: at, Kind: history.Applied, Node: 2, Index: round, Round: round, Root: root},
		{At: at + 5000, Kind: history.Returned, Outcome: history.OK, Op: round, Round: round},
	}
}

// The files that are written block by block equal those of the whole history, also with a replica that lags, roots
// that differ and a restore.
func TestStreamedReportEqualsWholeOne(t *testing.T) {
	l := &history.Log{Header: history.Header{Replicas: 3, Layer: "real"}}
	for round := uint64(1); round <= 12*blockRounds; round++ {
		l.Events = append(l.Events, roundEvents(round)...)
	}
	end := l.Events[len(l.Events)-1].At
	l.Events = append(l.Events,
		history.Event{At: end, Kind: history.Applied, Node: 3, Index: 3, Round: 3*blockRounds + 1, Root: synth.Root(1)},
		history.Event{At: end, Kind: history.Applied, Node: 3, Index: 9, Round: 9 * blockRounds, Root: synth.Root(1)},
		history.Event{At: end, Kind: history.RolledBack, Index: 7, Round: 7*blockRounds + 5},
		history.Event{At: end, Kind: history.Applied, Node: 1, Index: 9, Round: 9 * blockRounds, Root: synth.Root(2)})
	dir := t.TempDir()
	v := record(t, dir, l)
	var roots bytes.Buffer
	if err := history.WriteRoots(&roots, 3, l.RootTable()); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(filepath.Join(dir, RootsFile)); err != nil || !bytes.Equal(got, roots.Bytes()) {
		t.Errorf("%s has %d bytes, and differs from the whole table of %d; error %v", RootsFile, len(got), roots.Len(), err)
	}
	timeline, err := json.Marshal(picture(l, v))
	if err != nil {
		t.Fatal(err)
	}
	if page, err := os.ReadFile(filepath.Join(dir, PageFile)); err != nil || !bytes.Contains(page, timeline) {
		t.Errorf("the page lacks the timeline of the whole history; error %v", err)
	}
}

// Pruning changes no diagram: it keeps the calls before a violation, and knows which of them were sent twice.
func TestPrunedCallsGiveTheSameDiagram(t *testing.T) {
	const rounds, violation = 5 * keptCalls, 3 * keptCalls
	l := new(history.Log)
	for round := uint64(1); round <= rounds; round++ {
		events := roundEvents(round)
		if round == rounds-3*keptCalls/2 {
			events[0].Sequence = violation - 5
		}
		l.Events = append(l.Events, events[0], events[3])
	}
	for _, until := range []time.Duration{violation * time.Millisecond, history.NoReturn} {
		pruned := &recentCalls{until: until}
		for i := range l.Events {
			pruned.observe(&l.Events[i])
		}
		var got, want bytes.Buffer
		if err := errors.Join(pruned.draw(&got), (&recentCalls{until: until, events: l.Events}).draw(&want)); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(got.Bytes(), want.Bytes()) || len(pruned.events) >= len(l.Events) {
			t.Errorf("until %v: the diagram of %d of %d events differs", until, len(pruned.events), len(l.Events))
		}
	}
}

// heapWatcher measures the live heap whenever the table of roots is written to.
type heapWatcher struct {
	writes int
	peak   uint64
}

func (w *heapWatcher) Write(p []byte) (int, error) {
	if w.writes++; w.writes%16 == 1 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		w.peak = max(w.peak, stats.HeapAlloc)
	}
	return len(p), nil
}

func TestTenTimesTheEventsTakeAtMostTwiceTheMemory(t *testing.T) {
	longtest.Require(t, "reads a long history")
	peak := func(rounds uint64) uint64 {
		dir, heap := t.TempDir(), new(heapWatcher)
		r, err := Create(dir, planText, history.RecorderConfig{Header: history.Header{Replicas: 2, Layer: "real"}})
		if err != nil {
			t.Fatal(err)
		}
		for round := range rounds {
			for _, e := range roundEvents(round + 1) {
				r.Recorder().Add(e)
			}
		}
		verdict := violated(&check.Violation{Checker: check.Properties, At: time.Hour, Round: rounds})
		err = errors.Join(r.Close(), scanHistory(dir, func(s *history.Scanner) error {
			_, err := derive(s, r.outline, verdict, []*bufio.Writer{bufio.NewWriter(heap)})
			return err
		}))
		if err != nil {
			t.Fatal(err)
		}
		return heap.peak
	}
	if short, long := peak(6_000), peak(60_000); long > 2*short {
		t.Errorf("the live heap has %d KiB for 24,000 events, and %d KiB for 240,000", short>>10, long>>10)
	}
}

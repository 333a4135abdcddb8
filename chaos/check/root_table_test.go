package check

import (
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/lockstep-raft/lockstep/pagetrie"
)

// Reports and skips in any order give the counts of a table that has every round.
func TestCountsAreThoseOfATable(t *testing.T) {
	const replicas, rounds, from = 3, 100, 10
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := NewRootTable(RootTableConfig[struct{}]{Replicas: replicas, From: from})
		var seen, skipped [rounds + 3][replicas]bool
		want := RootCounts{Witnessed: make([]uint64, replicas+1), Replicas: make([]ReplicaRootCounts, replicas)}
		for range 300 {
			i, round := random.IntN(replicas), 1+random.Uint64N(rounds)
			if random.IntN(5) == 0 {
				l.Skip(i, round, round+1)
				skipped[round][i], skipped[round+1][i] = true, true
				continue
			}
			if !l.Report(i, round, pagetrie.Hash{byte(round)}) || l.Report((i+1)%replicas, round, pagetrie.Hash{}) {
				t.Fatalf("seed %d, round %d: the right root is refused, or a wrong one is taken", seed, round)
			}
			want.Replicas[i].Repeated += count(seen[round][i])
			seen[round][i] = true
		}
		last := random.Uint64N(l.Newest() + 1)
		for round := uint64(from + 1); round <= last; round++ {
			witnesses := count(seen[round][:]...)
			want.Rounds++
			want.Witnessed[witnesses]++
			for i, reported := range seen[round] {
				want.Replicas[i].Reported += count(reported)
				want.Replicas[i].Compared += count(reported && witnesses > 1)
				want.Replicas[i].Skipped += count(!reported && skipped[round][i])
			}
		}
		if got := l.Counts(last); !reflect.DeepEqual(got, want) {
			t.Fatalf("seed %d, up to round %d:\n got %+v\nwant %+v", seed, last, got, want)
		}
	}
}

func count(facts ...bool) (n uint64) {
	for _, fact := range facts {
		if fact {
			n++
		}
	}
	return n
}

// Memory stays bounded in a run of weeks, even if a replica reports nonsense.
func TestWindowBoundsMemory(t *testing.T) {
	const window, sheets = 64, 64/sheetRounds + 1
	forgotten := 0
	l := NewRootTable(RootTableConfig[struct{}]{Replicas: 2, Window: window, Forget: func(struct{}) { forgotten++ }})
	for round := range uint64(1000) {
		l.Report(0, round+1, pagetrie.Hash{1})
	}
	if len(l.sheets) > sheets {
		t.Errorf("%d sheets are kept, want %d at most", len(l.sheets), sheets)
	}
	if l.Report(1, 1000-window+1, pagetrie.Hash{2}) || !l.Report(1, 1000-window, pagetrie.Hash{2}) {
		t.Errorf("not the newest %d rounds are compared", window)
	}
	l.Report(0, 1<<60, pagetrie.Hash{1})
	l.Skip(1, 1, math.MaxUint64)
	if len(l.sheets) > sheets || forgotten != 1001 {
		t.Errorf("after a jump %d sheets are kept and %d rounds forgotten, want %d at most and 1001", len(l.sheets), forgotten, sheets)
	}
}

// A table that is rolled back counts like one that never had the later rounds, and accepts other roots for them.
func TestRollBack(t *testing.T) {
	fill := func(rounds uint64) *RootTable[struct{}] {
		l := NewRootTable(RootTableConfig[struct{}]{Replicas: 3})
		for round := uint64(1); round <= rounds; round++ {
			for replica := range 1 + int(round%3) {
				l.Report(replica, round, pagetrie.Hash{1})
			}
		}
		return l
	}
	got, want := fill(100), fill(30)
	got.RollBack(30)
	if !reflect.DeepEqual(got.Counts(100), want.Counts(100)) || got.Newest() != 30 || got.Vouched() != 29 {
		t.Errorf("got %+v up to round %d, vouched %d, want %+v", got.Counts(100), got.Newest(), got.Vouched(), want.Counts(100))
	}
	if got.Report(0, 30, pagetrie.Hash{2}) || !got.Report(0, 31, pagetrie.Hash{2}) {
		t.Error("round 30 has lost its root, or round 31 has kept it")
	}
}

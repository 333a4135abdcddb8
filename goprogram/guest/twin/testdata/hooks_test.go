package twin

import (
	"maps"
	"slices"
	"testing"
	"time"
)

// localZone makes time.Local look as it does in a module, whatever TZ says.
func localZone() *time.Location {
	time.Local = time.FixedZone("Local", 0)
	return time.Local
}

func mapOfSize(n int) map[int]int {
	m := map[int]int{}
	for i := range n {
		m[i] = i
	}
	return m
}

func keysOf(m map[int]int) (keys []int) {
	for key := range hooked(m) {
		keys = append(keys, key)
	}
	return keys
}

func TestTheVariantIsTheFirstEntryOfASmallMap(t *testing.T) {
	m := mapOfSize(4)
	delete(m, 1) // an empty slot does not count

	for variant, want := range [][]int{{0, 2, 3}, {2, 3, 0}, {3, 0, 2}, {0, 2, 3}} {
		install(Settings{Source: MapOrder, Variant: uint8(variant)})
		expectEqual(t, "keys", keysOf(m), want...)
	}
}

func TestAVariedRangeLeavesTheNextMessageAsItWas(t *testing.T) {
	m := mapOfSize(3)
	install(Settings{Source: MapOrder, Variant: 1})
	expectEqual(t, "varied", keysOf(m), 1, 2, 0)

	fake.caller = Settings{Serial: 1}.Encode()
	expectEqual(t, "next message", keysOf(m), 0, 1, 2)
}

// keptNeighbors counts the keys of b that have the same successor in a.
func keptNeighbors(a, b []int) (n int) {
	next := map[int]int{}
	for i, key := range a[1:] {
		next[a[i]] = key
	}
	for i, key := range b[1:] {
		if next[b[i]] == key {
			n++
		}
	}
	return n
}

// The maps have random seeds. A shuffle keeps about one pair of neighbors, and a rotation nearly all.
func TestEveryFourthVariantShufflesALargeMap(t *testing.T) {
	for _, c := range []struct {
		size     int
		variant  uint8
		shuffled bool
	}{
		{size: 100, variant: 1, shuffled: true},
		{size: 100, variant: 2},
		{size: 100, variant: 5, shuffled: true},
		{size: maxShuffled, variant: 1, shuffled: true}, // it has several tables
		{size: maxShuffled + 1, variant: 1},
	} {
		m := mapOfSize(c.size)
		start()
		plain := keysOf(m)
		install(Settings{Source: MapOrder, Variant: c.variant})
		varied := keysOf(m)

		if !slices.Equal(slices.Sorted(slices.Values(varied)), slices.Sorted(maps.Keys(m))) {
			t.Errorf("%+v: the range does not have each key once", c)
		}
		if kept := keptNeighbors(plain, varied); (kept < c.size/2) != c.shuffled {
			t.Errorf("%+v: %d keys keep their successors", c, kept)
		}

		install(Settings{Source: MapOrder, Variant: c.variant})
		if !slices.Equal(keysOf(m), varied) {
			t.Errorf("%+v: the same settings give another order", c)
		}
	}
}

func TestAShuffledRangeSeesDeletionsAndAssignments(t *testing.T) {
	install(Settings{Source: MapOrder, Variant: 1})
	m := mapOfSize(100)

	// Of each pair of keys, the first to be visited deletes the other.
	visited := 0
	for key, value := range hooked(m) {
		if visited > 0 && value != -1 {
			t.Errorf("key %d has its old value", key)
		}
		visited++
		delete(m, key^1)
		for other := range m {
			m[other] = -1
		}
	}
	expectEqual(t, "visited keys", []int{visited}, 50)
}

func TestAMessageShufflesWithinABudget(t *testing.T) {
	m := mapOfSize(maxShuffled)
	start()
	plain := keysOf(m)
	isShuffled := func() bool { return keptNeighbors(plain, keysOf(m)) < len(m)/2 }

	install(Settings{Source: MapOrder, Variant: 1})
	for i := range shuffleBudget/maxShuffled + 1 {
		if got := isShuffled(); got != (i < shuffleBudget/maxShuffled) {
			t.Errorf("range %d is shuffled: %t", i, got)
		}
	}

	fake.caller = Settings{Source: MapOrder, Variant: 1, Serial: 1}.Encode()
	if !isShuffled() {
		t.Error("the next message has no new budget")
	}
}

func TestShuffleReachesEachOrder(t *testing.T) {
	orders := map[[3]int]bool{}
	for seed := range uint64(100) {
		list := [3]int{0, 1, 2}
		shuffle(list[:], seed)
		orders[list] = true
	}
	expectEqual(t, "orders", []int{len(orders)}, 6)
}

func TestSyncMapsAreRotatedOrReversed(t *testing.T) {
	firstThree := func(s Settings) (keys []any) {
		install(s)
		hookSyncRange(nil, nil, func(key, _ any) bool {
			keys = append(keys, key)
			return len(keys) < 3
		})
		return keys
	}

	expectEqual(t, "unvaried", firstThree(Settings{Variant: 1}), 0, 1, 2)
	expectEqual(t, "rotated", firstThree(Settings{Source: MapOrder, Variant: 1}), 1, 2, 3)
	expectEqual(t, "reversed", firstThree(Settings{Source: MapOrder, Variant: SmallMap}), 1, 0, 9)
}

// choose runs a select whose first cases send. It returns the chosen one, and panics if that has the wrong direction.
func choose(sends int, ready ...bool) int {
	fake.cases, fake.ready = make([]selectCase, len(ready)), ready
	chosen, received := hookSelect(&fake.cases[0], nil, nil, sends, len(ready)-sends, true)
	if received != (chosen >= sends) {
		panic("a case has changed its direction")
	}
	return chosen
}

func TestTheVariantIsTheCaseThatSelectTriesFirst(t *testing.T) {
	var chosen []int
	for variant := range uint8(6) {
		install(Settings{Source: Select, Variant: variant})
		chosen = append(chosen, choose(2, true, true, true, false))
	}
	expectEqual(t, "cases", chosen, 0, 1, 2, 0, 0, 1)
}

func TestGoroutinesChangeTheirOrderButAllRun(t *testing.T) {
	order := func(s Settings) (ran []uintptr) {
		install(s)
		active()
		fake.queue = []uintptr{1, 2, 3}
		for g, _ := hookNextGoroutine(0); g != 0; g, _ = hookNextGoroutine(0) {
			ran = append(ran, g)
		}
		return ran
	}

	expectEqual(t, "unvaried", order(Settings{}), 1, 2, 3)
	expectEqual(t, "each second one first", order(Settings{Source: Goroutines}), 2, 1, 3)
	for variant := range uint8(8) {
		ran := order(Settings{Source: Goroutines, Variant: variant})
		expectEqual(t, "goroutines", slices.Sorted(slices.Values(ran)), 1, 2, 3)
	}
}

func TestVaryingARandomNumberLeavesTheNextAsItWas(t *testing.T) {
	seen := map[uint64]bool{1: true}
	for variant := range uint8(4) {
		install(Settings{Source: Random, Variant: variant})
		x := hookRandom()
		if seen[x] {
			t.Errorf("variant %d gives %d, which is not new", variant, x)
		}
		seen[x] = true

		// This caller is neither math/rand nor hash/maphash.
		expectEqual(t, "next number", []uint64{hookRand()}, 2)
	}
}

func TestPinnedNumbersDependOnlyOnTheSerial(t *testing.T) {
	numbers := func(serial uint16, drawnBefore uint64) [2]uint64 {
		install(Settings{Mode: Pinned, Serial: serial})
		fake.draws = drawnBefore
		return [2]uint64{hookRandom(), hookRandom()}
	}

	got := numbers(1, 0)
	if got != numbers(1, 50) || got == numbers(2, 0) || got[0] == got[1] {
		t.Errorf("got %v, after other numbers %v, and in the next message %v", got, numbers(1, 50), numbers(2, 0))
	}
}

func TestCryptoIsRandomAndNoTimer(t *testing.T) {
	read := func(s Settings) []byte {
		install(s)
		b := make([]byte, 3)
		hookCrypto(b)
		expectEqual(t, "reads", sourcesRead(), Random)

		hookWhen(1)
		expectEqual(t, "reads after the program's own timer", sourcesRead(), Random, Timer)
		return b
	}

	expectEqual(t, "unvaried", read(Settings{Variant: 1}), 1, 2, 3)
	expectEqual(t, "flipped", read(Settings{Source: Random}), 0xfe, 0xfd, 0xfc)
	if b := read(Settings{Source: Random, Variant: 1}); slices.Equal(b, []byte{1, 2, 3}) {
		t.Error("variant 1 leaves the bytes as they are")
	}
}

func TestSkewMovesTheWallClockAndDriftBoth(t *testing.T) {
	const tick = int64(9 * time.Millisecond) // the square of the variant
	for _, source := range []Source{Clock, Timer} {
		install(Settings{Source: source, Variant: 3, Skew: int64(-time.Minute), Drift: 7})
		sec, nsec, mono := hookNow()
		expectEqual(t, "first read", []int64{sec, int64(nsec), mono}, fakeSeconds-60, 7+tick, fakeMonotonic+7+tick)
		expectEqual(t, "second read", []int64{hookNano()}, fakeMonotonic+7+2*tick)
	}
}

func TestOnlyTheLocalZoneIsVaried(t *testing.T) {
	install(Settings{Source: Zone, Variant: 12})
	var offsets []int
	for _, l := range []*time.Location{localZone(), time.UTC, time.FixedZone("Local", 0)} {
		_, offset, _, _, _ := hookZone(l, 0)
		offsets = append(offsets, offset)
	}
	expectEqual(t, "offsets", offsets, 30*60, 0, 0)
}

func TestScheduleFollowsTheSettings(t *testing.T) {
	for _, c := range []struct {
		settings                     Settings
		timersFirst, goroutinesLater bool
		drift                        int64
	}{
		{settings: Settings{Source: Timer, Drift: 7}, timersFirst: true, drift: 7},
		{settings: Settings{Source: Clock, Drift: 7, Variant: LateGoroutines}},
		{settings: Settings{Source: Goroutines}},
		{settings: Settings{Source: Goroutines, Variant: LateGoroutines}, goroutinesLater: true},
	} {
		install(c.settings)
		timersFirst, goroutinesLater := Schedule()
		if timersFirst != c.timersFirst || goroutinesLater != c.goroutinesLater || TimerDrift() != c.drift {
			t.Errorf("%+v: got %t, %t and the drift %d", c, timersFirst, goroutinesLater, TimerDrift())
		}
	}
}

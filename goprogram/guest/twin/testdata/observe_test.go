package twin

import (
	"slices"
	"strings"
	"testing"
)

func sourcesRead() (sources []Source) {
	for _, r := range fake.reads {
		sources = append(sources, r.Source)
	}
	return sources
}

func expectEqual[T comparable](t *testing.T, what string, got []T, want ...T) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// useEachSource calls each hook, and returns the results of those that have one.
func useEachSource() []int64 {
	_, offset, _, _, _ := hookZone(localZone(), 0)
	sec, _, mono := hookNow()
	hookGo(func() {})
	return []int64{int64(offset), sec, mono, hookNano(), hookWhen(1), int64(hookRandom()),
		int64(keysOf(mapOfSize(3))[0]), int64(choose(1, true, true))}
}

var unvaried = []int64{0, fakeSeconds, fakeMonotonic, fakeMonotonic, fakeMonotonic + 1, 1, 0, 0}

func TestHooksDoNothingWithoutTheVariable(t *testing.T) {
	start()
	fake.caller = Settings{Source: Random}.Encode()

	expectEqual(t, "results", useEachSource(), unvaried...)
	expectEqual(t, "reads", sourcesRead())
}

func TestZeroSettingsOnlyReport(t *testing.T) {
	install(Settings{})
	expectEqual(t, "results", useEachSource(), unvaried...)
	expectEqual(t, "reads", sourcesRead(), Zone, Clock, Goroutines, Timer, Random, MapOrder, Select)
}

func TestACallerReplacesTheInstalledSettings(t *testing.T) {
	own := Settings{Source: Select, Serial: 1}
	sizes := Settings{Mode: Sizes}
	for _, c := range []struct {
		name            string
		installed, want Settings
		caller          []byte
	}{
		{name: "no caller", installed: fullSettings, want: fullSettings},
		{name: "settings", installed: fullSettings, caller: own.Encode(), want: own},
		{name: "other bytes", installed: fullSettings, caller: make([]byte, settingsBytes), want: fullSettings},
		{name: "Sizes ignores callers", installed: sizes, caller: own.Encode(), want: sizes},
	} {
		install(c.installed)
		fake.caller = c.caller
		if !active() || current() != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, current(), c.want)
		}
	}
}

func sizesRead() (sizes []int) {
	for _, r := range fake.reads {
		sizes = append(sizes, r.Size)
	}
	return sizes
}

func TestAMessageReportsOnlyLargerMaps(t *testing.T) {
	install(Settings{})
	for _, size := range []int{0, 1, 3, 3, 2, 4, 100, 200} {
		keysOf(mapOfSize(size))
	}
	expectEqual(t, "first message", sizesRead(), 3, 4, SmallMap+1)

	fake.caller, fake.reads = Settings{Serial: 1}.Encode(), nil
	keysOf(mapOfSize(2))
	expectEqual(t, "next message", sizesRead(), 2)
}

func TestSizesReportsEachSizeOfARangeOnce(t *testing.T) {
	install(Settings{Mode: Sizes})
	for _, size := range []int{3, 2, 3, 2} {
		keysOf(mapOfSize(size))
		hookRandom()
	}
	expectEqual(t, "sizes", sizesRead(), 3, 2)
}

func TestEachMessageReportsATracedSiteOnce(t *testing.T) {
	install(Settings{})
	for _, serial := range []uint16{1, 1, 2, 2} {
		fake.caller = Settings{Mode: Trace, Serial: serial}.Encode()
		hookRandom()
	}
	expectEqual(t, "reads", sourcesRead(), Random, Random)
}

func TestOnlyVariesOneTracedSite(t *testing.T) {
	// A site includes the callers, so both passes run the same lines.
	settings := Settings{Mode: Trace}
	var first, second uint64
	for range 2 {
		install(settings)
		first = hookRandom()
		second = hookRandom()

		if len(fake.reads) != 2 {
			t.Fatalf("got the reads %+v, want two", fake.reads)
		}
		if stack := fake.reads[1].Stack; settings.Mode == Trace && !strings.Contains(stack[0], "observe_test.go:") {
			t.Errorf("the stack does not begin at the hook's caller: %v", stack)
		}
		settings = Settings{Source: Random, Only: fake.reads[1].Site}
	}
	expectEqual(t, "numbers", []uint64{first, second}, 1, ^uint64(2))
}

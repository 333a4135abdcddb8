//go:build cgo

package memstore

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/dev/facility"
	"github.com/lockstep-raft/lockstep/internal/dev/longtest"
	"github.com/lockstep-raft/lockstep/internal/dev/sweep"
)

// conform runs one generated program under a tracker and returns the roots of its committed versions.
func conform(dir string, name Tracker, c choices, sabotage func(*Memory) Mechanism) ([]string, error) {
	perWrite := []int{-1, 3, 1 << 20}[c.below(3)]
	s, err := OpenStore(StoreConfig{ReserveBytes: 1 << 30, CopyIn: CopyInConfig{PerWrite: perWrite, LeastBytes: 1, Manual: true}})
	if err != nil {
		return nil, err
	}
	b := &testbed{choices: c, store: s, tracker: name, sabotage: sabotage, maxWasm: 24, dir: dir}
	err = b.run()
	if e := s.Close(); err == nil {
		err = e
	}
	return b.hashes, err
}

// programs is how many seeds a test runs; LOCKSTEP_PROGRAMS raises it for long runs.
func programs(t testing.TB, normal int) int {
	if n, err := strconv.Atoi(os.Getenv("LOCKSTEP_PROGRAMS")); err == nil {
		return n
	}
	if !longtest.Enabled() {
		return min(normal, sweep.Size(4, 20))
	}
	return normal
}

func repeatHint(seed uint64) string {
	return fmt.Sprintf("repeat: LOCKSTEP_LONG=1 LOCKSTEP_SEED=%d go test -run TestConformance ./memstore", seed)
}

func firstSeed(t testing.TB) (uint64, bool) {
	seed, err := strconv.ParseUint(os.Getenv("LOCKSTEP_SEED"), 10, 64)
	return seed, err == nil
}

// TestConformance checks every tracker against a flat model and against the compare tracker.
func TestConformance(t *testing.T) {
	first, single := firstSeed(t)
	n := programs(t, sweep.Size(16, 40))
	if single {
		n = 1
	}
	dir := t.TempDir()
	oracle := make([][]string, n)
	for i := range n {
		var err error
		if oracle[i], err = conform(dir, TrackerCompare, newSeeded(first+uint64(i), 30), nil); err != nil {
			t.Fatalf("compare: %v; %s", err, repeatHint(first+uint64(i)))
		}
	}
	for _, name := range Trackers() {
		if name == TrackerCompare {
			continue
		}
		t.Run(string(name), func(t *testing.T) {
			skipUnavailable(t, name)
			for i := range n {
				seed := first + uint64(i)
				tune := eager
				if seed%3 == 0 {
					tune = nil
				}
				roots, err := conform(dir, name, newSeeded(seed, 30), tune)
				if err != nil {
					t.Fatalf("%v; %s/%s", err, repeatHint(seed), name)
				}
				if !slices.Equal(roots, oracle[i]) {
					t.Fatalf("roots differ from compare's; %s/%s", repeatHint(seed), name)
				}
			}
		})
	}
}

// atWork returns the tracker inside the fallback wrapper.
func atWork(t Mechanism) Mechanism {
	if e, ok := t.(*fallbackTracker); ok {
		return e.Mechanism
	}
	return t
}

// eager makes trackers use their expensive paths on small programs too.
func eager(m *Memory) Mechanism {
	switch t := atWork(m.tracker).(type) {
	case *cowTracker:
		t.least = 4
	case *protectTracker:
		t.limits = scaledProtectLimits(8)
	case *adaptive:
		t.limits = scaledLimits(8)
	}
	return m.tracker
}

// deriving is eager for an adaptive tracker on a host without perf events.
func deriving(m *Memory) Mechanism {
	atWork(m.tracker).(*adaptive).derived = new(derivedFaults)
	return eager(m)
}

// Derived faults must serve a correct tracker, and must not hide the bugs that only the kernel's faults would show.
func TestDerivedFaults(t *testing.T) {
	skipUnavailable(t, TrackerAdaptive)
	dir := t.TempDir()
	for seed := range uint64(programs(t, 20)) {
		if _, err := conform(dir, TrackerAdaptive, newSeeded(seed, 30), deriving); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}

	for _, bug := range []string{"leaves pages open", "forgets what was brought in", "forgets what was opened"} {
		var err error
		for seed := uint64(0); seed < 200 && err == nil; seed++ {
			_, err = conform(dir, TrackerAdaptive, newSeeded(seed, 30), func(m *Memory) Mechanism {
				return &saboteur{Mechanism: deriving(m), m: m, bug: bug}
			})
		}
		if err == nil {
			t.Errorf("200 programs ran under a tracker that %s, and none noticed", bug)
		}
	}
}

// skipUnavailable skips where the kernel lacks a tracker's mechanism.
func skipUnavailable(t testing.TB, name Tracker) {
	t.Helper()
	switch name {
	case TrackerUffd, TrackerAdaptive:
		needMarks(t)
	case TrackerCow:
		needPagemap(t)
	}
}

func FuzzProgram(f *testing.F) {
	f.Add([]byte("\x00\x01\x02"))
	f.Add([]byte("a longer program that stores, fills, copies, grows and traps a few times over"))
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > 600 {
			return
		}
		want, err := conform(dir, TrackerCompare, &fuzzed{data}, nil)
		if err != nil {
			t.Fatalf("compare: %v", err)
		}
		for _, name := range Trackers() {
			got, err := conform(dir, name, &fuzzed{data}, eager)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%s: roots differ from compare's", name)
			}
		}
	})
}

// saboteur is a tracker with a planted bug.
type saboteur struct {
	Mechanism
	m        *Memory
	bug      string
	previous []PageRun
}

func (s *saboteur) Collect(runs []PageRun) ([]PageRun, error) {
	if s.bug == "protects late" && s.m.tracked > 0 { // arming after the writes loses their marks
		if err := s.m.arm(PageRun{0, uint32(s.m.tracked) / 2}); err != nil {
			return nil, err
		}
	}
	if a, ok := atWork(s.Mechanism).(*adaptive); ok && s.bug == "brings pages in while they are dirty" { // arming them loses their marks
		if a.bring.own == nil {
			a.bring.own = newBitset(int(s.m.reserved))
		}
		a.bring.earned = 1 << 20
		for a.mayCopyIn() && a.nextIn().pages() > 0 {
			if _, err := a.copyIn(); err != nil {
				return nil, err
			}
		}
	}
	if a, ok := atWork(s.Mechanism).(*adaptive); ok && s.bug == "forgets what was opened" && a.prefaulter != nil {
		if a.derived != nil { // no trap has opened anything yet
			if err := a.deriveFaults(); err != nil {
				return nil, err
			}
		}
		for _, r := range a.prefaulter.takeOpened(nil) { // arming them loses their marks
			if err := errors.Join(s.m.watch(r), s.m.arm(r)); err != nil {
				return nil, err
			}
		}
		a.sampler = nil
	}
	runs, err := s.Mechanism.Collect(runs)
	switch s.bug {
	case "misses a page":
		if len(runs) > 1 {
			runs = slices.Delete(runs, 0, 1)
		}
	case "misses the page behind a border":
		for i := range runs {
			if runs[i].pages() > 1 {
				runs[i].End--
			}
		}
	case "forgets what was brought in":
		if a, ok := atWork(s.Mechanism).(*adaptive); ok && a.prefaulter != nil {
			var kept []PageRun
			for _, r := range runs {
				for i := r.Start; i < r.End; i++ {
					if !a.prefaulter.has(i) {
						kept = appendRun(kept, i, i+1)
					}
				}
			}
			runs = kept
		}
	case "marks late":
		runs, s.previous = s.previous, slices.Clone(runs)
	}
	return runs, err
}

// committed has a planted bug: it does not re-arm the pages that it reported.
func (s *saboteur) committed(changed []PageIndex, grown PageCount) error {
	err := s.Mechanism.committed(changed, grown)
	if _, ok := atWork(s.Mechanism).(*protectTracker); ok && s.bug == "leaves pages open" && err == nil {
		return s.m.usable(PageRun{0, uint32(s.m.tracked)})
	}
	if a, ok := atWork(s.Mechanism).(*adaptive); ok && s.bug == "leaves pages open" && err == nil && a.warm && s.m.tracked > 0 {
		return s.m.open(PageRun{0, uint32(s.m.tracked)})
	}
	return err
}

// copyIn has a planted bug: it leaves prefaulted pages unprotected.
func (s *saboteur) copyIn() (more bool, err error) {
	t, ok := s.Mechanism.(copier)
	if !ok {
		return false, nil
	}
	var r PageRun
	if a, ok := atWork(s.Mechanism).(*adaptive); ok && a.mayCopyIn() && s.bug == "does not arm what it brings in" {
		r = a.nextIn()
	}
	if more, err = t.copyIn(); err != nil || r.pages() == 0 {
		return more, err
	}
	return more, s.m.open(r)
}

func (s *saboteur) Rollback() error {
	if s.bug == "keeps a page after rollback" {
		for i := range uint32(s.m.size) {
			if !pageEqual(s.m.page(i), s.m.old(i)) {
				kept := slices.Clone(s.m.page(i))
				err := s.Mechanism.Rollback()
				copy(s.m.page(i), kept)
				return err
			}
		}
	}
	return s.Mechanism.Rollback()
}

// TestConformanceCatches shows that the suite fails for trackers that are wrong.
func TestConformanceCatches(t *testing.T) {
	// Few programs show these bugs, so their search begins at a seed that does.
	likelySeeds := map[string]uint64{"brings pages in while they are dirty": 35, "does not arm what it brings in": 19}

	dir := t.TempDir()
	for _, bug := range []struct {
		name     string
		trackers []Tracker
	}{
		{"misses a page", []Tracker{TrackerPrefetch, TrackerWholePage, TrackerCow, TrackerUffd, TrackerAdaptive, TrackerProtect}},
		{"misses the page behind a border", []Tracker{TrackerCompare, TrackerPrefetch, TrackerUffd, TrackerAdaptive, TrackerProtect}},
		{"marks late", []Tracker{TrackerNaive, TrackerUffd, TrackerAdaptive, TrackerProtect}},
		{"keeps a page after rollback", []Tracker{TrackerCompare, TrackerPrefetch, TrackerCow, TrackerUffd, TrackerAdaptive, TrackerProtect}},
		{"protects late", []Tracker{TrackerUffd}},
		{"leaves pages open", []Tracker{TrackerAdaptive, TrackerProtect}},
		{"forgets what was brought in", []Tracker{TrackerAdaptive}},
		{"forgets what was opened", []Tracker{TrackerAdaptive}},
		{"brings pages in while they are dirty", []Tracker{TrackerAdaptive}},
		{"does not arm what it brings in", []Tracker{TrackerAdaptive}},
	} {
		for _, name := range bug.trackers {
			t.Run(bug.name+"/"+string(name), func(t *testing.T) {
				skipUnavailable(t, name)
				if strings.HasPrefix(bug.name, "forgets what was") && threadTrap() == nil {
					facility.Skip(t, "perf events cannot raise SIGTRAP", facility.PerfEvents)
				}
				for i := range uint64(200) {
					seed := (likelySeeds[bug.name] + i) % 200
					_, err := conform(dir, name, newSeeded(seed, 30), func(m *Memory) Mechanism {
						return &saboteur{Mechanism: eager(m), m: m, bug: bug.name}
					})
					if err != nil {
						t.Logf("seed %d: %v", seed, err)
						return
					}
				}
				t.Fatal("200 programs ran under a broken tracker and none noticed")
			})
		}
	}
}

// Chaos runs rely on BatchPages to reach the image of the cow tracker with small memories.
func TestBatchPagesLowersTheCowThreshold(t *testing.T) {
	for batch, want := range map[int]int{0: 2048, 3: 3} {
		if got := newCopying(&Memory{store: &Store{batchPages: batch}}).(*cowTracker).least; got != want {
			t.Errorf("BatchPages %d: a move needs %d pages, want %d", batch, got, want)
		}
	}
}

package archive_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/internal/host/fsutil"
	"github.com/lockstep-raft/lockstep/recovery/archive"
)

func (f *fixture) addExtra(round int) {
	f.Archive(f.w, round)
	received, err := f.w.Receive(bytes.NewReader(f.Backup()))
	must(f.t, err)
	_, err = f.w.AddExtraBase(received)
	must(f.t, err)
}

func (f *fixture) expectBases(want string) {
	f.t.Helper()
	a, err := archive.Read(f.t.Context(), f.dir)
	must(f.t, err)
	defer a.Close()

	var got []uint64
	for _, base := range a.Bases {
		got = append(got, base.Round)
	}
	if fmt.Sprint(got) != want || a.Gaps != nil || a.Corruption != nil {
		f.t.Fatalf("the bases are %v, want %s; %q, %v", got, want, a.Gaps, a.Corruption)
	}
}

func TestOnlyTheNewestExtraBasesStay(t *testing.T) {
	f := newFixture(t)
	f.addExtra(13)
	f.addExtra(14)
	f.restart()
	if round, _ := f.w.NewestBase(); round != 14 || !f.w.NeedsBase(0) {
		t.Errorf("the newest base is of round %d, or it counts as a regular one", round)
	}
	f.addExtra(15)
	f.expectBases("[2 6 10 14 15]")

	// No moment may depend on a base that a later one displaces.
	f.restart()
	f.Archive(f.w, 16)
	must(t, f.prune(1000))
	f.expectBases("[10 14 15]")

	f.addExtra(16)
	f.AddBase(f.w)
	f.addExtra(17)
	f.addExtra(18)
	f.expectBases("[10 16 17 18]")

	must(t, f.prune(1000))
	f.expectBases("[16 17 18]")
	if markers := fsutil.Glob(f.dir, "*", "*.extra"); len(markers) != 2 {
		t.Errorf("the markers are %v", markers)
	}
}

func TestAHistorysFirstBaseIsNoExtraOne(t *testing.T) {
	f := newFixture(t)
	must(t, f.w.Begin(f.Mark()))
	for round := 13; round <= 16; round++ {
		f.addExtra(round)
	}
	f.expect("2-12, 13-16")
}

// The name is that which the first release with extra bases gives a marker.
func TestStoredExtraMarkerCounts(t *testing.T) {
	f := newFixture(t)
	must(t, os.WriteFile(strings.Replace(f.bases[1], ".backup", ".extra", 1), nil, 0o600))
	f.addExtra(13)
	f.addExtra(14)
	f.expectBases("[2 10 13 14]")
}

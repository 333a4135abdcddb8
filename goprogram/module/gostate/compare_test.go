//go:build cgo

package gostate_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/module/gostate"
)

func changeLines(c gostate.Changes) (text []string) {
	for _, change := range c.List {
		text = append(text, change.String())
	}
	return text
}

// TestListsAreAligned: an element that moves is no change. The letter's case changes only the field N.
func TestListsAreAligned(t *testing.T) {
	k := startKinds(t)
	for _, c := range []struct {
		before, after string
		want          []string
	}{
		{"abc", "abc", nil},
		{"", "a", []string{`+ queue[0] = {Name: "a", N: 97}`}},
		{"abc", "xabc", []string{`+ queue[0] = {Name: "x", N: 120}`}},
		{"abc", "ac", []string{`- queue[1] = {Name: "b", N: 98}`}},
		{"abc", "aBc", []string{`queue[1].N: 98 → 66`}},
		{"abcd", "bcde", []string{`- queue[0] = {Name: "a", N: 97}`, `+ queue[3] = {Name: "e", N: 101}`}},
		{"abcde", "AbcdE", []string{`queue[0].N: 97 → 65`, `queue[4].N: 101 → 69`}},
		{"aab", "ab", []string{`- queue[1] = {Name: "a", N: 97}`}},
	} {
		k.call("queue", "%q", c.before)
		before := k.state()
		k.call("queue", "%q", c.after)
		if got := changeLines(k.compare(before, k.state(), "")); !slices.Equal(got, c.want) {
			t.Errorf("%q to %q: got %q, want %q", c.before, c.after, got, c.want)
		}
	}
}

func TestChangeAtTheEndOfALongChain(t *testing.T) {
	k := startKinds(t)
	k.call("chain", "5000, 1")
	before := k.state()
	k.call("chain", "5000, 2")

	got := changeLines(k.compare(before, k.state(), ""))
	if len(got) != 1 || !strings.HasSuffix(got[0], ".Next.Value: 1 → 2") || len(got[0]) > 300 {
		t.Errorf("got %.400q", got)
	}
}

// TestGeneratedChanges: every value that the program's own view shows as changed lies at or below a reported path, and
// the other way round. Shapes is left out, since its indices shift.
func TestGeneratedChanges(t *testing.T) {
	k := startKinds(t)
	k.call("change", "0, 1500")
	before, viewBefore := k.state(), k.ownView()

	for seed := 1; seed <= 12; seed++ {
		k.call("change", "%d, %d", seed, seed*seed/2)
		after, viewAfter := k.state(), k.ownView()
		changes := k.compare(before, after, "generated")

		var differing []string
		for _, sides := range [][2][]string{{viewBefore, viewAfter}, {viewAfter, viewBefore}} {
			for _, line := range sides[0] {
				if _, found := slices.BinarySearch(sides[1], line); !found {
					differing = append(differing, line)
				}
			}
		}
		covers := func(c gostate.Change, line string) bool {
			const shapes = "generated.Shapes"
			return strings.HasPrefix(line, c.Path) || strings.HasPrefix(line, shapes) && strings.HasPrefix(c.Path, shapes)
		}

		for _, line := range differing {
			if !slices.ContainsFunc(changes.List, func(c gostate.Change) bool { return covers(c, line) }) {
				t.Errorf("seed %d: no change covers %s", seed, line)
			}
		}
		for _, c := range changes.List {
			if !slices.ContainsFunc(differing, func(line string) bool { return covers(c, line) }) {
				t.Errorf("seed %d: the program sees no change at %s", seed, c)
			}
		}
		before, viewBefore = after, viewAfter
	}
}

func TestEqualPagesAreKeptOnce(t *testing.T) {
	k := startKinds(t)
	k.call("grow", "10000")
	before := k.state()
	k.call("rename", "7")
	after := k.state()

	changes, err := gostate.Compare(before, after, "many", gostate.Options{KeepPages: true})
	k.check(err)
	if got, want := changeLines(changes), []string{`many[7].Name: "r" → "renamed"`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if kept, shared := after.KeptPages(before); shared <= kept*9/10 {
		t.Errorf("%d of %d pages are shared, want nearly all", shared, kept)
	}
}

func TestIdenticalEntriesAreSkipped(t *testing.T) {
	k := startKinds(t)
	k.call("grow", "10000")
	before := k.state()
	k.call("rename", "7")

	for _, after := range []*gostate.State{k.state(), k.state()} {
		allocations := testing.AllocsPerRun(1, func() {
			_, err := gostate.Compare(before, after, "many", gostate.Options{})
			k.check(err)
		})
		if allocations > 1000 {
			t.Errorf("%v allocations for 10000 entries", allocations)
		}
		before = after // nothing differs the second time
	}
}

func TestCompareReportsProgress(t *testing.T) {
	k := startKinds(t)
	k.call("grow", "21000")

	var got []uint64
	options := gostate.Options{Progress: func(values uint64) { got = append(got, values) }}
	_, err := gostate.Compare(k.state(), k.state(), "many", options)
	k.check(err)
	if want := []uint64{10_000, 20_000}; !slices.Equal(got, want) {
		t.Errorf("got %d, want %d", got, want)
	}
}

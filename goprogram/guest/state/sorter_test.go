//lint:file-ignore U1000 Save and Load use the fields by reflection.

package state

import (
	"container/list"
	"fmt"
	"os"
	"slices"
	"testing"
)

// market has fields that Sorters order.
type market struct {
	prices  []int
	byOwner map[string][]int
}

// sortedBy gives a field of market the named comparisons, and returns the configuration of such a version.
func sortedBy(t *testing.T, field string, names ...string) Config {
	comparisons := map[string]func(a, b int) bool{
		"up":       func(a, b int) bool { return a < b },
		"up again": func(a, b int) bool { return b > a },
		"down":     func(a, b int) bool { return a > b },
		"odd":      func(a, b int) bool { return a%2 > b%2 },
		"even":     func(a, b int) bool { return a%2 < b%2 },
		"panics":   func(a, b int) bool { panic("no") },
	}

	allSorters = nil
	var meaning Meaning
	for _, name := range names {
		s := Sorter{Package: own.ownPackage(), Owner: "market", Field: field, Hash: name, Items: []int(nil)}
		if less := comparisons[name]; less != nil {
			s.Less = func(_, _, items any) func(i, j int) bool {
				return func(i, j int) bool { return less(items.([]int)[i], items.([]int)[j]) }
			}
		}
		AddSorter(s)
		meaning.Comparisons = append(meaning.Comparisons, Comparison{Name: SorterName(field), Hash: name})
	}

	memo := sortersOf
	sortersOf = memoized(listSorters)
	t.Cleanup(func() { allSorters, sortersOf = nil, memo })

	c := own
	c.Meaning = meaning.Encode()
	return c
}

func TestEditedSorter(t *testing.T) {
	const broken = "^refused: market.prices was in order.*sort it.*//lockstep:drop market.prices.order$"
	const untestable = "^refused: market.prices may have lost its order.*//lockstep:drop market.prices.order$"
	type names = []string
	for _, c := range []struct {
		name      string
		prices    []int
		old, next names
		want      string
	}{
		{"reversed", []int{1, 2, 3}, names{"up"}, names{"down"}, broken},
		{"same order", []int{1, 2, 3}, names{"up"}, names{"up again"}, silent},
		{"one item", []int{1}, names{"up"}, names{"down"}, silent},
		{"sorted now and then", []int{1, 3, 2}, names{"up"}, names{"down"}, silent},
		{"panics", []int{1, 2}, names{"up"}, names{"panics"}, "^refused: .*panics"},
		{"the search is not edited", []int{1, 2}, names{"up", "up again"}, names{"down", "up again"}, broken},
		{"another way is edited", []int{1, 2, 3}, names{"up", "odd"}, names{"up", "even"}, silent},
		{"both ways are edited", []int{1, 2, 3}, names{"up", "odd"}, names{"even", "up again"}, silent},
		{"another way is added", []int{1, 2, 3}, names{"up"}, names{"up again", "down"}, silent},
		{"the last way is removed", []int{1, 2, 3}, names{"up", "odd"}, names{"odd"}, silent},
		{"not testable", []int{1, 2}, names{"captures"}, names{"captures more"}, untestable},
		{"no longer testable", []int{1, 2}, names{"up"}, names{"captures"}, untestable},
		{"not testable, one item", []int{1}, names{"captures"}, names{"captures more"}, silent},
		{"not testable, not edited", []int{1, 2}, names{"captures", "up"}, names{"captures", "up again"}, silent},
		{"not testable, never sorted", []int{2, 1}, names{"up"}, names{"captures"}, silent},
	} {
		t.Run(c.name, func(t *testing.T) {
			// The owners with too few items must not fill the sample.
			state := only(append(make([]market, sampledContainers), market{prices: c.prices}))
			data := saveFilled(t, sortedBy(t, "prices", c.old...), state)

			next := sortedBy(t, "prices", c.next...)
			expectOutcome(t, next, data, state, c.want)
			expectOutcome(t, dropping(next, "market.prices.order"), data, state, silent)
		})
	}
}

func TestSorterOfSlicesInAMap(t *testing.T) {
	state := &market{byOwner: map[string][]int{"a": {1}, "b": {1, 2}}}
	data := saveFilled(t, sortedBy(t, "byOwner", "up"), state)

	next := sortedBy(t, "byOwner", "down")
	expectOutcome(t, next, data, state, "^refused: market.byOwner was in order")
	expectOutcome(t, dropping(next, "market.byOwner"), data, state, "^refused")
	expectOutcome(t, withMigration(next, func(*market, *struct{}) error { return nil }), data, state, "^refused")
	reverse := func(m *market, _ *struct{}) error { slices.Reverse(m.byOwner["b"]); return nil }
	expectOutcome(t, withMigration(next, reverse), data, state, silent)
}

// Modules of earlier releases have the hash of the comparison, but no verdict.
func TestSorterWithoutVerdictOnlyWarns(t *testing.T) {
	state, old := &market{prices: []int{1, 2}}, sortedBy(t, "prices", "up")
	sortedBy(t, "prices")
	data := saveFilled(t, old, state)
	expectOutcome(t, sortedBy(t, "prices", "down"), data, state, "^passed: market.prices is not in order")
}

type score int

type scoreNode struct {
	score       score
	left, right *scoreNode
}

func TestEditedOrderOfLinkedItems(t *testing.T) {
	const want = "^refused: onlyA.a may have lost its order, since score.Less has changed.*drop onlyA.a.order$"
	scores := list.New()
	scores.PushBack(score(1))
	scores.PushBack(score(2))

	for _, c := range []struct {
		name  string
		state any
		want  string
	}{
		{"tree", only(&scoreNode{left: new(scoreNode)}), want},
		{"list", only(scores), want},
		{"one node", only(new(scoreNode)), "^passed"},
		{"other items", only(&keyNode{left: new(keyNode)}), "^passed"},
		{"no links", only(map[int]score{1: 1, 2: 2}), "^passed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			old, next := comparing("score", "old"), comparing("score", "new")
			old.Types = []any{(*score)(nil)}
			next.Types = old.Types

			data := saveFilled(t, old, c.state)
			expectOutcome(t, next, data, c.state, c.want)
			expectOutcome(t, dropping(next, "onlyA.a.order"), data, c.state, "^passed")
		})
	}
}

// verdicts is a state whose annex has the results of all tests of Save. testdata/verdicts.bin has its saved form, so
// these types must not change.
type verdicts struct {
	market market
	wallet *wallet
}

func TestStoredVerdictsRefuse(t *testing.T) {
	if *writeFixture != "" {
		restoreWallet = func(w *wallet) { w.Balance = 0 }
		state := &verdicts{market{prices: []int{1, 2}}, &wallet{Name: "a", Balance: 1}}
		if err := os.WriteFile(*writeFixture, saveFilled(t, sortedBy(t, "prices", "up"), state), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	data, err := os.ReadFile("testdata/verdicts.bin")
	if err != nil {
		t.Fatal(err)
	}

	restoreWallet = func(w *wallet) { w.Name = "" }
	next := sortedBy(t, "prices", "down")
	for _, needed := range []string{"wallet.Balance wallet.Name", "market.prices.order"} {
		expectOutcome(t, next, data, new(verdicts), fmt.Sprintf("//lockstep:drop %s$", needed))
		next.Dropped = append(next.Dropped, "wallet.Balance", "wallet.Name")
	}
	expectOutcome(t, dropping(next, "wallet.Balance", "wallet.Name", "market.prices.order"), data, new(verdicts), silent)
}

// The build cannot tell the direction of a loop, so a slice that it keeps in descending order fails the old test.
func TestReversedMethodOfADescendingSliceWarns(t *testing.T) {
	version := func(name string) Config {
		c := sortedBy(t, "prices", name)
		meaning := decodeMeaning(c.Meaning)
		meaning.Comparisons = append(meaning.Comparisons, Comparison{Type: "int", Name: "item.Less", Hash: name})
		c.Meaning = meaning.Encode()
		return c
	}

	state := &market{prices: []int{2, 1}}
	data := saveFilled(t, version("up"), state)
	expectOutcome(t, version("down"), data, state, "^passed: item.Less has changed")

	data = saveFilled(t, version("up"), &market{prices: []int{1, 2}})
	expectOutcome(t, version("up again"), data, state, silent)
}

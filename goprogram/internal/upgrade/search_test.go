package upgrade

import (
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-raft/lockstep/goprogram/guest/state"
)

func searching(predicate string) string {
	return "x := Bid{k}; _ = x; sort.Search(len(b.bids), func(i int) bool { return " + predicate + " })"
}

func TestSearchHasADirection(t *testing.T) {
	const up, down = "[i].Less(lockstepItems[j])", "[j].Less(lockstepItems[i])"
	const cheapFirst, cheapLast = "[i].price < lockstepItems[j].price", "[j].price < lockstepItems[i].price"
	finding := func(result string) string { return "sort.Find(len(b.bids), func(i int) int { return " + result + " })" }

	hashes := map[string]string{}
	for _, c := range []struct{ body, less string }{
		{searching("x.Less(b.bids[i])"), up},
		{searching("!b.bids[i].Less(x)"), up},
		{searching("b.bids[i].Less(x)"), down},
		{searching("b.bids[i].Less(x)") + "; _ = x.Less(b.bids[0])", down},
		{searching("b.bids[i].Compare(x) >= 0"), "[i].Compare(lockstepItems[j]) < 0"},
		{searching("b.bids[i].Compare(x) < 0"), "[j].Compare(lockstepItems[i]) < 0"},
		{searching("b.bids[i].price >= k"), cheapFirst},
		{searching("k < b.bids[i].price"), cheapFirst},
		{searching("b.bids[i].price <= k"), cheapLast},
		{finding("c.Compare(k, b.bids[i].price)"), cheapFirst},
		{finding("-c.Compare(k, b.bids[i].price)"), cheapLast},
	} {
		f := sortingFixture(t, c.body)
		sorters := f.Sorters(f.program().State)
		if len(sorters) != 1 || !strings.Contains(sorters[0].Less, c.less) {
			t.Errorf("%s: got %+v, want %s", c.body, sorters, c.less)
			continue
		}
		if less, isKnown := hashes[sorters[0].Hash]; isKnown && less != c.less {
			t.Errorf("%s and %s have the same hash", less, c.less)
		}
		hashes[sorters[0].Hash] = c.less
	}
}

func TestOtherSearchIsOnlyAComparison(t *testing.T) {
	var earlier []state.Comparison
	for _, predicate := range []string{"b.bids[i].price*2 >= k", "b.bids[i].price*2 <= k", "b.bids[i].price > i",
		"b.bids[k].price >= i"} {
		f := sortingFixture(t, searching(predicate))
		if sorters := f.Sorters(f.program().State); len(sorters) > 0 {
			t.Errorf("%s: got %+v", predicate, sorters)
		}

		got := slices.DeleteFunc(newDigester(f.Source).comparisons(), func(c state.Comparison) bool {
			return c.Name != state.SorterName("bids")
		})
		if len(got) != 1 || slices.Equal(got, earlier) {
			t.Errorf("%s: got %+v after %+v", predicate, got, earlier)
		}
		earlier = got
	}
}

func TestSearchByAKeyLeavesTheMethodTested(t *testing.T) {
	f := sortingFixture(t, searching("b.bids[i].price >= k")+"; for i := range b.bids { _ = x.Less(b.bids[i]) }")
	sorters := f.Sorters(f.program().State)
	if len(sorters) != 2 || !strings.Contains(sorters[0].Less+sorters[1].Less, ".Less(") {
		t.Errorf("got %+v, want the key's and the method's", sorters)
	}
}

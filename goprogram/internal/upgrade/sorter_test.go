package upgrade

import (
	"strings"
	"testing"
)

// sortingFixture returns a program whose method has the body.
func sortingFixture(t *testing.T, body string) *fixture {
	return newFixture(t,
		sample{"sort", `package sort
type Interface interface{ Less(i, j int) bool }
func Sort(Interface) {}
func Search(int, func(int) bool) int { return 0 }
func Find(int, func(int) int) {}
func Slice(any, func(i, j int) bool) {}`},
		sample{"slices", `package slices
func Sort[S ~[]E, E any](S) {}
func Clone[S ~[]E, E any](s S) S { return s }
func SortFunc[S ~[]E, E any](S, func(a, b E) int) {}
func BinarySearchFunc[S ~[]E, E, T any](S, T, func(E, T) int) {}`},
		sample{"cmp", "package cmp; func Compare[T ~int](a, b T) int { return 0 }"},
		sample{"m", `package app
import (c "cmp"; "slices"; "sort")
var _, _, _ = c.Compare[int], sort.Sort, slices.Sort[[]int]
type Bid struct{ price int }
func (a Bid) Less(b Bid) bool { return a.price < b.price }
func (a Bid) Compare(b Bid) int { return a.price - b.price }
type byPrice []Bid
func (p byPrice) Less(i, j int) bool { return p[i].Less(p[j]) }
func order(l []Bid) { slices.SortFunc(l, func(a, b Bid) int { return 7 }) }
type Book struct{ bids []Bid; by map[int][]Bid; ids []int; sign int; compare func(a, b int) int }
type T struct{ book *Book; rank []int }
func New() *T { return nil }
func (t *T) F(b *Book, k int) { ` + body + ` }`})
}

func TestSorters(t *testing.T) {
	for _, c := range []struct {
		name, body string
		field      string // "" if there is no Sorter
		less       string // a part of its Less
	}{
		{"items", "slices.SortFunc(b.bids, func(x, y Bid) int { return c.Compare(x.price, y.price) })", "bids",
			"c.Compare(x.price"},
		{"generic function", "slices.SortFunc(b.ids, c.Compare)", "ids", "func(int, int) int = c.Compare"},
		{"indexes", "sort.Slice(b.by[k], func(i, j int) bool { return b.by[k][i].Less(b.by[k][j]) })", "by",
			"lockstepItems[i].Less(lockstepItems[j])"},
		{"owner", "slices.SortFunc(b.ids, func(x, y int) int { return b.sign * x })", "ids", "b := lockstepOwner.(*Book)"},
		{"state", "slices.SortFunc(b.ids, func(x, y int) int { return t.rank[x] })", "ids", "t := lockstepState.(*T)"},
		{"key", "slices.BinarySearchFunc(b.bids, k, func(x Bid, p int) int { return x.price - p })", "bids",
			"lockstepItems[j].price) < 0"},
		{"natural", "slices.Sort(b.ids)", "ids", "lockstepItems[i] < lockstepItems[j]"},
		{"conversion", "sort.Sort(byPrice(b.bids))", "bids", "byPrice(lockstepItems).Less"},
		{"local function", "f := func(x, y int) int { return 5 }; slices.SortFunc(b.ids, f)", "ids", "return 5"},
		{"alias", "l := append(b.ids, k); sort.Slice(l, func(i, j int) bool { return l[i] < l[j] })", "ids",
			"return lockstepItems[i] < lockstepItems[j]"},
		{"stored afterwards", "l := []int{k}; slices.Sort(l); b.ids = l", "ids", "lockstepItems[i] <"},
		{"helper", "order(b.by[k])", "by", "return 7"},
		{"by hand", "for _, x := range b.bids { _ = x.Less(Bid{k}) }", "bids", "lockstepItems[i].Less("},
		{"captured variable", "slices.SortFunc(b.ids, func(x, y int) int { return k })", "ids", "nil"},
		{"hidden function", "order := k; slices.SortFunc(b.ids, func(x, y int) int { _ = order; return 0 })", "ids", "nil"},
		{"text in a string", `sort.Slice(b.ids, func(i, j int) bool { return b.ids[i] < len("b.ids") })`, "ids", "nil"},
		{"copy", "l := slices.Clone(b.ids); slices.Sort(l)", "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := sortingFixture(t, c.body)
			sorters := f.Sorters(f.program().State)
			if c.field == "" && len(sorters) == 0 {
				return
			}
			if len(sorters) != 1 || sorters[0].Field != c.field || !strings.Contains(sorters[0].Less, c.less) ||
				(c.less == "nil") != (sorters[0].Less == "nil") {
				t.Errorf("got %+v", sorters)
			}
		})
	}
}

func TestSorterCoversTheFunctionInAField(t *testing.T) {
	hash := func(result string) string {
		f := sortingFixture(t, "b.compare = func(x, y int) int { return "+result+" }; slices.SortFunc(b.ids, b.compare)")
		return f.Sorters(f.program().State)[0].Hash
	}
	if hash("x - y") == hash("y - x") {
		t.Error("the hash is the same for both orders")
	}
}

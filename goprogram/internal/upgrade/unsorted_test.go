package upgrade

import (
	"go/types"
	"testing"
)

func TestUnsortedFields(t *testing.T) {
	libraries := []sample{
		{"sort", "package sort; func Sort(any) {}; func Search(int, func(int) bool) int { return 0 }"},
		{"slices", `package slices
func Clone[S ~[]E, E any](s S) S { return s }
func Delete[S ~[]E, E any](s S, i, j int) S { return s }
func Insert[S ~[]E, E any](s S, i int, v E) S { return s }
func BinarySearch[S ~[]E, E any](s S, v E) int { return 0 }`},
	}
	const prelude = `package app
import ("slices"; "sort")
var _, _ = sort.Sort, slices.Clone[L]
type L []int
func (l L) Len() int { return len(l) }
func (l L) Less(i, j int) bool { return l[i] < l[j] }
func (l L) Swap(i, j int) { l[i], l[j] = l[j], l[i] }
func (l *L) add(x int) { *l = append(*l, x) }
func (l L) sorted() L { c := slices.Clone(l); sort.Sort(c); return c }
func top(l L) int { return l.sorted()[0] }
func order(l L) { sort.Sort(l) }
func swap[E any](l []E) { l[0], l[1] = l[1], l[0] }
type Rows [][]int
func (r Rows) Less(i, j int) bool { return r[i][0] < r[j][0] }
func (r Rows) Swap(i, j int) { r[i], r[j] = r[j], r[i] }
type Reply struct{ All L }
type T struct{ l, other L; by map[int]L; rows Rows }
func New() *T { return &T{l: L{}, by: map[int]L{}} }
func (t *T) set(l L) { t.other = l }
func (t *T) F(x int, batch []int) any {
`
	for _, c := range []struct {
		name, body string
		field      string // "l" if it is empty
		unsorted   bool
	}{
		{name: "clone", body: "t.l = append(t.l, x); c := slices.Clone(t.l); sort.Sort(c)", unsorted: true},
		{name: "other copies", unsorted: true, body: "sort.Sort(append(L{}, t.l...)); " +
			"sort.Sort(append(t.l[:0:0], t.l...)); c := make(L, len(t.l)); copy(c, t.l); sort.Sort(c)"},
		{name: "helpers", body: "t.l.add(top(t.l)); _ = t.l.sorted(); _ = t.l.Len()", unsorted: true},
		{name: "deletes", unsorted: true,
			body: "t.l = t.l[1:]; t.l = slices.Delete(t.l, 0, 1); t.l = append(t.l[:x], t.l[x+1:]...); t.l = nil"},
		{name: "window", body: "t.l = append(t.l[1:], x); t.l = append(t.l[:len(t.l):len(t.l)], x)", unsorted: true},
		{name: "filter", body: "k := t.l[:0]; for _, v := range t.l { k = append(k, v) }; t.l = k", unsorted: true},
		{name: "batch", body: "t.l = append(t.l, batch...); for _, v := range batch { t.l = append(t.l, v+1) }",
			unsorted: true},
		{name: "items", body: "t.l[0]++; t.l[1] += t.l[0]", unsorted: true},
		{name: "replies", body: "if x > 0 { return t.l }; return Reply{All: t.l}", unsorted: true},
		{name: "another field is sorted", body: "t.other = slices.Clone(t.l); sort.Sort(t.other)", unsorted: true},
		{name: "rows", field: "rows", body: "t.rows = append(t.rows, batch); t.rows[0][0]++", unsorted: true},
		{name: "map", field: "by", body: "l, _ := t.by[x]; t.by[x] = append(l, x); top(t.by[x])", unsorted: true},

		{name: "sorted", body: "sort.Sort(t.l)"},
		{name: "sorted by address", body: "sort.Sort(&t.l)"},
		{name: "sorted by a helper", body: "order(t.l[1:])"},
		{name: "sorted under another name", body: "var l = t.l; sort.Sort(l)"},
		{name: "sorted in an interface", body: "var v any = t.l; sort.Sort(v)"},
		{name: "swapped in an interface", body: "var v interface{ Swap(i, j int) } = t.l; v.Swap(0, 1)"},
		{name: "sorted in a list", body: "m := make([]any, 1); m[0] = t.l; sort.Sort(m[0])"},
		{name: "sorted in another field", body: "sort.Sort(t.by[x]); for _, l := range t.by { t.l = l }"},
		{name: "sorted as the result of append", body: "sort.Sort(append(t.l, x))"},
		{name: "sorted in a map", field: "by", body: "for _, l := range t.by { sort.Sort(l) }"},
		{name: "sorted copy is stored", body: "c := slices.Clone(t.l); sort.Sort(c); t.l = c"},
		{name: "sorted result is stored", body: "t.l = t.l.sorted()"},
		{name: "sorted argument is stored", field: "other", body: "t.set(t.l.sorted())"},
		{name: "sorted batch", body: "sort.Sort(L(batch)); t.l = append(t.l[:0], batch...)"},
		{name: "sorted items", body: "for _, v := range t.other.sorted() { t.l = append(t.l, v) }"},
		{name: "sorted in a literal", body: "*t = T{t.other.sorted(), nil, nil, nil}"},
		{name: "compared", body: "_ = t.l.Less(0, 1)"},
		{name: "swapped", body: "t.l.Swap(0, 1)"},
		{name: "inserted", body: "t.l = slices.Insert(t.l, x, x)"},
		{name: "inserted by append", body: "t.l = append(append(t.l[:x], x), slices.Clone(t.l[x:])...)"},
		{name: "shifted by append", body: "t.l = append(t.l[:x+1], t.l[x:]...)"},
		{name: "rows are swapped", field: "rows", body: "t.rows.Swap(0, 1)"},
		{name: "swapped by a generic helper", body: "swap(t.l)"},
		{name: "shifted", body: "copy(t.l[x+1:], t.l[x:])"},
		{name: "merged", body: "var k L; for _, v := range t.l { k = append(k, x); k = append(k, v) }; t.l = k"},
		{name: "searched", body: "slices.BinarySearch(t.l, x)"},
		{name: "searched by a function", body: "sort.Search(len(t.l), func(i int) bool { return t.l[i] >= x })"},
		{name: "searched by hand", body: "for hi := len(t.l); t.l[hi/2] > x; { hi-- }"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t, append(libraries, sample{"m", prelude + c.body + "\nreturn nil }"})...)
			p := f.program()
			method, _, _ := types.LookupFieldOrMethod(p.State, true, nil, "F")
			p.Methods = []*types.Func{method.(*types.Func)}

			label := "T.l"
			if c.field != "" {
				label = "T." + c.field
			}
			typeName := "L"
			if c.field == "rows" {
				typeName = "Rows"
			}
			if got := CheckState(f.Source, p).found.Config.Unsorted[label]; (got == typeName) != c.unsorted {
				t.Errorf("%s has the entry %q", label, got)
			}
		})
	}
}

// Package sorted orders its fields in each way that the build can restate. The tag "reversed" edits the order.
package sorted

import (
	ordering "cmp"
	"slices"
	"sort"
)

type bid struct{ price int }

func (a bid) less(b bid) bool { return direction*a.price < direction*b.price }

type byPrice []bid

func (p byPrice) Len() int           { return len(p) }
func (p byPrice) Less(i, j int) bool { return p[i].less(p[j]) }
func (p byPrice) Swap(i, j int)      { p[i], p[j] = p[j], p[i] }

type book struct {
	byItems, searched, converted, byHand, captured []bid
	descending, byKey                              []bid
	byIndexes                                      map[int][]bid
	kept                                           []int
}

type Market struct{ book *book }

func New() *Market { return &Market{&book{byIndexes: map[int][]bid{}}} }

func (m *Market) Bid(price int) {
	b, next, sign := m.book, bid{price}, direction

	b.byItems = append(b.byItems, next)
	slices.SortFunc(b.byItems, func(x, y bid) int { return direction * ordering.Compare(x.price, y.price) })

	at, _ := slices.BinarySearchFunc(b.searched, price, func(x bid, p int) int { return direction * (x.price - p) })
	b.searched = slices.Insert(b.searched, at, next)

	b.converted = append(b.converted, next)
	sort.Sort(byPrice(b.converted))

	at = sort.Search(len(b.byHand), func(i int) bool { return next.less(b.byHand[i]) })
	b.byHand = slices.Insert(b.byHand, at, next)

	at = sort.Search(len(b.descending), func(i int) bool { return b.descending[i].less(next) })
	b.descending = slices.Insert(b.descending, at, next)

	b.insertByKey(next)

	b.captured = append(b.captured, next)
	slices.SortFunc(b.captured, func(x, y bid) int { return sign * (x.price - y.price) })

	key := price / 100
	b.byIndexes[key] = append(b.byIndexes[key], next)
	sort.Slice(b.byIndexes[key], func(i, j int) bool { return b.byIndexes[key][i].less(b.byIndexes[key][j]) })

	b.kept = append(b.kept, price)
	slices.SortFunc(b.kept, func(x, y int) int { return direction * direction * (x - y) })
}

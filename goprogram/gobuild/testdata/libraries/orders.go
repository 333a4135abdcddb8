package libraries

import (
	"github.com/emirpasic/gods/maps/treemap"
	"github.com/emirpasic/gods/trees/avltree"
	"github.com/emirpasic/gods/trees/binaryheap"
	godsbtree "github.com/emirpasic/gods/trees/btree"
	"github.com/google/btree"
	tidwall "github.com/tidwall/btree"
)

type side int

type bid int

func (a bid) Less(b btree.Item) bool { return direction*a < direction*b.(bid) }

// sign changes the order of the following functions, whose source stays the same.
var sign int

func init() { sign = direction }

func lessPrice(a, b int) bool    { return sign*a < sign*b }
func comparePrices(a, b any) int { return sign * (a.(int) - b.(int)) }

// book has containers whose order the edited version reverses.
type book struct {
	items    *btree.BTree
	google   *btree.BTreeG[int]
	tidwall  *tidwall.BTreeG[int]
	redBlack *treemap.Map
	avl      *avltree.Tree
	gods     *godsbtree.Tree
	heap     *binaryheap.Heap
	sides    []side
}

func newBook() book {
	return book{
		items:    btree.New(2),
		google:   btree.NewG(2, lessPrice),
		tidwall:  tidwall.NewBTreeG(lessPrice),
		redBlack: treemap.NewWith(comparePrices),
		avl:      avltree.NewWith(comparePrices),
		gods:     godsbtree.NewWith(3, comparePrices),
		heap:     binaryheap.NewWith(comparePrices),
	}
}

func (s *State) Bid(n int) {
	b := &s.book
	for price := range n {
		b.items.ReplaceOrInsert(bid(price))
		b.google.ReplaceOrInsert(price)
		b.tidwall.Set(price)
		b.redBlack.Put(price, nil)
		b.avl.Put(price, nil)
		b.gods.Put(price, nil)
		b.heap.Push(price)
	}
	b.sides = append(b.sides, sell)
}

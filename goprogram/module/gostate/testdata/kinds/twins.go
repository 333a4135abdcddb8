package kinds

import (
	"container/heap"
	"hash/maphash"
	"io"
	"log"
	"log/slog"
	"math/rand/v2"
	"strings"
	"time"
)

// Arrange puts one side of a pair on an empty desk.
func (s *State) Arrange(pair string, side int) { s.desk = &desk{Pair: pairs()[pair][side]} }

type ranked struct {
	key         string
	rank        int
	left, right *ranked
}

// chains returns the two trees of the keys a and b, with the given numbers in the root and the leaf.
func chains(leftRoot, rightRoot, leaf int) [2]any {
	return [2]any{&ranked{"b", leftRoot, &ranked{key: "a", rank: leaf}, nil},
		&ranked{"a", rightRoot, nil, &ranked{key: "b", rank: leaf}}}
}

// balanced and lopsided return trees of the keys a, b and c.
func balanced(root, leaves int) *ranked {
	return &ranked{"b", root, &ranked{key: "a", rank: leaves}, &ranked{key: "c", rank: leaves}}
}

func lopsided(a, c, b int) *ranked {
	return &ranked{"a", a, nil, &ranked{"c", c, &ranked{key: "b", rank: b}, nil}}
}

type colored struct {
	key         string
	red         bool
	left, right *colored
}

type trie struct {
	used        bool
	left, right *trie
}

type bitTrie struct{ child [2]*bitTrie }

type family struct {
	key                 string
	left, right, parent *family
}

// familyMember returns the node a of a tree that also has the given key, as the root or as a leaf.
func familyMember(other string, isRoot bool) *family {
	a, b := &family{key: "a"}, &family{key: other}
	if isRoot {
		a.right, b.parent = b, a
	} else {
		b.left, a.parent = a, b
	}
	return a
}

type tower struct {
	key   string
	level int
	next  []*tower
}

func skipList(height, level int) *tower {
	last := &tower{key: "b", level: 1, next: []*tower{nil}}
	return &tower{key: "a", level: level, next: []*tower{last, last}[:height]}
}

type towers struct {
	head   *tower
	seed   int
	update []*tower
}

type page struct {
	count    int
	items    []int
	children []*page
}

// pages returns a B-tree of the items whose root has the i-th.
func pages(i int, items ...int) *page {
	return &page{1, items[i : i+1], []*page{{i, items[:i], nil}, {len(items) - i - 1, items[i+1:], nil}}}
}

type slot struct{ key, index int }

// slots and slotQueue only need the methods of a heap.
type slots []slot

func (slots) Len() int           { return 0 }
func (slots) Less(_, _ int) bool { return false }
func (slots) Swap(_, _ int)      {}
func (*slots) Push(any)          {}
func (*slots) Pop() any          { return nil }

type slotQueue struct{ items []slot }

func (*slotQueue) Len() int           { return 0 }
func (*slotQueue) Less(_, _ int) bool { return false }
func (*slotQueue) Swap(_, _ int)      {}
func (*slotQueue) Push(any)           {}
func (*slotQueue) Pop() any           { return nil }

var _, _ heap.Interface = &slots{}, &slotQueue{}

type arrayList struct{ elements []int }

type listHeap struct {
	list *arrayList
	less func(a, b int) bool
}

type hashTable struct {
	seed    maphash.Seed
	buckets [2][]string
}

type entry struct {
	Stamp int
	cache int `lockstep:"-"`
}

type chainLink struct {
	n    int
	next *chainLink
}

type labeled = struct {
	n    int
	text string
}

func zoned(unix int64, name string, offset int) time.Time {
	return time.Unix(unix, 0).In(time.FixedZone(name, offset))
}

func pairs() map[string][2]any {
	one, other := 1, 1
	return map[string][2]any{
		"search tree":  chains(9, 9, 9),
		"height":       {balanced(2, 1), lopsided(3, 2, 1)},
		"zero height":  {balanced(1, 0), lopsided(2, 1, 0)},
		"size":         {balanced(3, 1), lopsided(3, 2, 1)},
		"AA level":     {balanced(2, 1), lopsided(1, 2, 1)},
		"AVL":          chains(-1, 1, 0),
		"mirrored AVL": chains(1, -1, 0),
		"priority":     chains(70, 80, 9),
		"equal keys":   {&ranked{"a", 70, &ranked{key: "a"}, nil}, &ranked{"a", 80, nil, &ranked{key: "a"}}},
		"red-black": {&colored{"b", false, &colored{key: "a", red: true}, nil},
			&colored{"a", false, nil, &colored{key: "b", red: true}}},
		"painted": {&colored{"b", true, &colored{key: "a", red: true}, nil},
			&colored{"b", false, &colored{key: "a", red: true}, nil}},
		"trie":         {&trie{true, &trie{used: true}, nil}, &trie{true, nil, &trie{used: true}}},
		"bit trie":     {&bitTrie{[2]*bitTrie{0: {}}}, &bitTrie{[2]*bitTrie{1: {}}}},
		"parent":       {familyMember("b", true), familyMember("b", false)},
		"long text":    {string(make([]byte, 99)) + "a", string(make([]byte, 99)) + "b"},
		"other parent": {familyMember("b", false), familyMember("c", false)},

		"skip list": {skipList(1, 1), skipList(2, 2)},
		"level":     {skipList(1, 30), skipList(1, 40)},
		"graph":     {&tower{next: []*tower{{}, {key: "a"}}}, &tower{next: []*tower{{}, {key: "b"}}}},
		"scratch":   {&towers{seed: 1}, &towers{seed: 2, update: []*tower{{}}}},

		"B-tree":      {pages(1, 1, 2, 3, 4), pages(2, 1, 2, 3, 4)},
		"B-tree item": {pages(1, 1, 2, 3, 4), pages(2, 1, 2, 3, 5)},
		"no B-tree":   {pages(1, 1, 2, 3, 4), &page{1, []int{4}, []*page{{3, []int{1, 2, 3}, nil}}}},

		"heap":        {&slots{{7, 0}, {8, 1}}, &slots{{8, 0}, {7, 1}}},
		"heap index":  {&slots{{7, 0}, {8, 1}}, &slots{{8, 0}, {7, 5}}},
		"struct heap": {&slotQueue{[]slot{{7, 0}, {8, 1}}}, &slotQueue{[]slot{{8, 0}, {7, 1}}}},
		"list heap":   {&listHeap{list: &arrayList{[]int{1, 2}}}, &listHeap{list: &arrayList{[]int{2, 1}}}},
		"heap item":   {&listHeap{list: &arrayList{[]int{1, 2}}}, &listHeap{list: &arrayList{[]int{3, 1}}}},
		"slices":      {[][]int{{1, 4}, {2, 3}}, [][]int{{2, 3}, {4, 1}}},
		"slice":       {[]int{1, 2}, []int{2, 1}},

		"group":       {map[int][]int{1: {}}, map[int][]int{}},
		"groups":      {map[int]map[int][]int{}, map[int]map[int][]int{1: {2: nil}}},
		"zero struct": {map[int]*hashTable{1: {}}, map[int]*hashTable{}},
		"member":      {map[int]struct{}{1: {}}, map[int]struct{}{}},
		"count":       {map[int]map[int]int{1: {2: 0}}, map[int]map[int]int{}},
		"null":        {[]byte(nil), []byte("null")},
		"shapes":      {[]int{1, 1, 1, 0, 2}, []int{0, 0, 0, 3, 4}},
		"entries":     {[]*entry{{Stamp: 1}, {Stamp: 2}}, []*entry{{Stamp: 2}, {Stamp: 1}}},
		"library":     {strings.NewReader("a"), strings.NewReader("")},

		"buckets":   {&hashTable{buckets: [2][]string{0: {"a"}}}, &hashTable{buckets: [2][]string{1: {"a"}}}},
		"generator": {rand.NewPCG(1, 1), rand.NewPCG(1, 2)},
		"nil":       {[]int(nil), []int{}},
		"nil bytes": {[]byte(nil), []byte{}},
		"sharing":   {[]*int{&one, &one}, []*int{&one, &other}},
		"tag":       {entry{cache: 1}, entry{cache: 2}},

		"UTC":              {time.Unix(1, 0), time.Unix(1, 0).UTC()},
		"Unix":             {time.Unix(1, 0).UTC(), time.Unix(1, 0)},
		"zone":             {time.Unix(1, 0), zoned(1, "", 60)},
		"+00:00":           {time.Unix(1, 0), zoned(1, "", 0)},
		"own offset":       {zoned(1, "", 60), time.Unix(1, 0)},
		"zone name":        {zoned(1, "A", 60), zoned(1, "", 60)},
		"zone and instant": {zoned(1, "A", 60), zoned(2, "", 60)},

		"text":         {"true", "false"},
		"linked":       {&chainLink{next: &chainLink{n: 1}}, &chainLink{next: &chainLink{n: 2}}},
		"unnamed text": {labeled{n: 1}, labeled{n: 2}},

		"stamp":   {entry{Stamp: 1}, entry{Stamp: 2}},
		"unnamed": {struct{ Stamp int }{1}, struct{ Stamp int }{2}},
		"logger":  {log.New(io.Discard, "a", 0), log.New(io.Discard, "b", 0)},
		"attr":    {slog.Attr{Key: "a"}, slog.Attr{Key: "b"}},
	}
}

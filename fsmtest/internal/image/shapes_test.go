package image

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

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
	key                 string
	red                 bool
	left, right, parent *colored
}

// twoColored returns a tree of two keys whose leaves point to a sentinel, and the sentinel.
func twoColored(root, child string, childIsRed bool) []*colored {
	sentinel := &colored{}
	top := &colored{key: root, left: sentinel, right: sentinel, parent: sentinel}
	below := &colored{key: child, red: childIsRed, left: sentinel, right: sentinel, parent: top}
	sentinel.parent = below // deletions leave any node here
	if child < root {
		top.left = below
	} else {
		top.right = below
	}
	return []*colored{top, sentinel}
}

// orphaned returns a tree of two keys whose leaf has lost its parent.
func orphaned() []*colored {
	tree := twoColored("b", "a", true)
	tree[0].left.parent = nil
	return tree
}

// word is the node of an expression or of a list.
type word struct {
	text        string
	left, right *word
}

func minus(left, right *word) *word { return &word{"-", left, right} }

// phrase returns the nodes of a doubly linked list.
func phrase(texts ...string) (words []*word) {
	for i, text := range texts {
		words = append(words, &word{text: text})
		if i > 0 {
			words[i].left, words[i-1].right = words[i-1], words[i]
		}
	}
	return words
}

type tower struct {
	key   string
	level int
	next  []*tower
}

func skipList(height, level int, last string) *tower {
	end := &tower{key: last, level: height, next: make([]*tower, height)}
	return &tower{key: "a", level: level, next: []*tower{end, end}[:height]}
}

type towers struct {
	head   *tower
	seed   int
	update []*tower
}

// road has the type of a skip list's node, whose links are structs.
type road struct{ lanes []*lane }

type lane struct {
	road *road
	cars int
}

func newRoad(cars ...int) *road {
	r := &road{}
	for _, n := range cars {
		r.lanes = append(r.lanes, &lane{r, n})
	}
	return r
}

// site has a list that is named like a tower, and no pointers.
type site struct{ links []menu }

type menu struct {
	clicks int
	items  []menu //lint:ignore U1000 only its type matters
}

type block struct {
	items    []int
	children []*block
	parent   *block
	isLeaf   bool
}

// blocks returns a B-tree of two levels.
func blocks(hasParents, hasFlags bool) *block {
	root := &block{items: []int{2}}
	for _, item := range []int{1, 3} {
		leaf := &block{items: []int{item}, isLeaf: hasFlags}
		if hasParents {
			leaf.parent = root
		}
		root.children = append(root.children, leaf)
	}
	return root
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

type job struct {
	index int
	name  string
	owner *scheduler
}

type jobs []*job

func (jobs) Len() int           { return 0 }
func (jobs) Less(_, _ int) bool { return false }
func (jobs) Swap(_, _ int)      {}
func (*jobs) Push(any)          {}
func (*jobs) Pop() any          { return nil }

// scheduler reaches its jobs before their heap.
type scheduler struct {
	byName map[string]*job
	queue  jobs
}

func newScheduler(step int, isCyclic bool, names ...string) *scheduler {
	s := &scheduler{byName: map[string]*job{}}
	for i, name := range names {
		s.byName[name] = &job{index: i * step, name: name}
		s.queue = append(s.queue, s.byName[name])
		if isCyclic {
			s.byName[name].owner = s
		}
	}
	return s
}

type numberQueue struct{ items []int }

func (*numberQueue) Len() int           { return 0 }
func (*numberQueue) Less(_, _ int) bool { return false }
func (*numberQueue) Swap(_, _ int)      {}
func (*numberQueue) Push(any)           {}
func (*numberQueue) Pop() any           { return nil }

// journal has the methods of a heap, but its slice is none.
type journal struct {
	*numberQueue
	lines []int
}

type listHeap struct {
	list *indexedList
	less func(a, b int) bool
}

func newListHeap(elements ...int) *listHeap {
	return &listHeap{list: &indexedList{elements}, less: func(a, b int) bool { return a < b }}
}

// indexedList is a library's list that passes an index with each element.
type indexedList struct{ elements []int }

func (l *indexedList) Size() int { return len(l.elements) }

func (l *indexedList) Each(visit func(index, element int)) {
	for i, element := range l.elements {
		visit(i, element)
	}
}

var thisPackage = reflect.TypeFor[thing]().PkgPath()

func kindsOf(found []Difference) string {
	var kinds []string
	for _, d := range found {
		kinds = append(kinds, "x"+d.Kind)
	}
	slices.Sort(kinds)
	return strings.Join(slices.Compact(kinds), " ")
}

// Each guess has a pair that it excuses, and a similar pair that it must not.
func TestLayouts(t *testing.T) {
	a, b, c := &word{text: "a"}, &word{text: "b"}, &word{text: "c"}
	for _, c := range []struct {
		name   string
		pair   [2]any
		differ bool
	}{
		{name: "search tree", pair: chains(9, 9, 9)},
		{name: "other key", pair: [2]any{balanced(9, 9), &ranked{"a", 9, nil, nil}}, differ: true},
		{name: "height", pair: [2]any{balanced(2, 1), lopsided(3, 2, 1)}},
		{name: "height from 0", pair: [2]any{balanced(1, 0), lopsided(2, 1, 0)}},
		{name: "lost height", pair: [2]any{balanced(2, 1), balanced(0, 0)}, differ: true},
		{name: "size", pair: [2]any{balanced(3, 1), lopsided(3, 2, 1)}},
		{name: "AA level", pair: [2]any{balanced(2, 1), lopsided(1, 2, 1)}},
		{name: "AVL", pair: chains(-1, 1, 0)},
		{name: "mirrored AVL", pair: chains(1, -1, 0)},
		{name: "data that looks derived", pair: chains(2, 1, 0), differ: true},
		{name: "equal data that looks derived", pair: [2]any{&ranked{"b", 2, &ranked{key: "a", rank: 1}, nil},
			&ranked{"a", 1, nil, &ranked{key: "b", rank: 2}}}},
		{name: "priority", pair: chains(70, 80, 9), differ: true},
		{name: "red-black", pair: [2]any{twoColored("b", "a", true), twoColored("a", "b", true)}},
		{name: "painted", pair: [2]any{twoColored("b", "a", true), twoColored("a", "b", false)}, differ: true},
		{name: "lost parent", pair: [2]any{twoColored("b", "a", true), orphaned()}, differ: true},
		{name: "place in a list", pair: [2]any{phrase("a", "b")[0], phrase("a", "b")[1]}, differ: true},
		{name: "trie", pair: [2]any{&ranked{left: &ranked{}}, &ranked{right: &ranked{}}}, differ: true},

		{name: "skip list", pair: [2]any{skipList(1, 1, "b"), skipList(2, 2, "b")}},
		{name: "skip list's key", pair: [2]any{skipList(1, 1, "b"), skipList(2, 2, "c")}, differ: true},
		{name: "player's level", pair: [2]any{skipList(1, 30, "b"), skipList(1, 40, "b")}, differ: true},
		{name: "graph", pair: [2]any{&tower{next: []*tower{{}, {key: "a"}}}, &tower{next: []*tower{{}, {key: "b"}}}}, differ: true},
		{name: "lanes", pair: [2]any{newRoad(1, 2), newRoad(1, 3)}, differ: true},
		{name: "menus", pair: [2]any{&site{[]menu{{}, {clicks: 1}}}, &site{[]menu{{}, {clicks: 2}}}}, differ: true},
		{name: "scratch", pair: [2]any{&towers{seed: 1}, &towers{head: nil, seed: 2, update: nil}}, differ: true},

		{name: "B-tree", pair: [2]any{pages(1, 1, 2, 3, 4), pages(2, 1, 2, 3, 4)}},
		{name: "B-tree and leaf", pair: [2]any{pages(1, 1, 2, 3), &page{3, []int{1, 2, 3}, nil}}},
		{name: "B-tree's item", pair: [2]any{pages(1, 1, 2, 3, 4), pages(2, 1, 2, 3, 5)}, differ: true},
		{name: "B-tree's flags", pair: [2]any{blocks(true, true), blocks(true, false)}, differ: true},
		{name: "flagged B-tree and leaf", pair: [2]any{blocks(true, true), &block{items: []int{1, 2, 3}, isLeaf: true}}},
		{name: "no B-tree", pair: [2]any{&page{1, []int{1}, []*page{{1, []int{2}, nil}}},
			&page{1, []int{2}, []*page{{1, []int{1}, nil}}}}, differ: true},

		{name: "heap", pair: [2]any{newScheduler(1, false, "a", "b"), newScheduler(1, false, "b", "a")}},
		{name: "heap in a cycle", pair: [2]any{newScheduler(1, true, "a", "b", "c"), newScheduler(1, true, "a", "c", "b")}},
		{name: "lost index", pair: [2]any{newScheduler(1, false, "a", "b"), newScheduler(0, false, "a", "b")}, differ: true},
		{name: "struct heap", pair: [2]any{&numberQueue{[]int{1, 2}}, &numberQueue{[]int{2, 1}}}},
		{name: "embedded heap", pair: [2]any{&journal{nil, []int{1, 2}}, &journal{nil, []int{2, 1}}}, differ: true},
		{name: "only called a heap", pair: [2]any{newListHeap(1, 2), newListHeap(2, 1)}, differ: true},

		{name: "expression", pair: [2]any{minus(minus(a, b), c), minus(a, minus(b, c))}, differ: true},
		{name: "above a pointer", pair: [2]any{twoColored("b", "a", true)[0].left, twoColored("c", "a", true)[0].left},
			differ: true},
	} {
		found := Differences(Of(c.pair[0], thisPackage), Of(c.pair[1], thisPackage))
		if (len(found) > 0) != c.differ {
			t.Errorf("%s: found %q", c.name, kindsOf(found))
		}
	}
}

// Options.Ignore may cover the other field, and the level would then be the only finding.
func TestOfExcusesALevelBesideAnotherDifference(t *testing.T) {
	type list struct {
		head            *tower
		level, searches int
	}
	low, high := &list{skipList(1, 1, "b"), 1, 5}, &list{skipList(2, 2, "b"), 2, 0}
	if got := kindsOf(Differences(Of(low, thisPackage), Of(high, thisPackage))); got != "x.searches" {
		t.Errorf("found %q", got)
	}
}

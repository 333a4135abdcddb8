package image

import (
	"hash/maphash"
	"math/rand/v2"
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

// word is the node of a list.
type word struct {
	text        string
	left, right *word
}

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

type bitTrie struct{ child [2]*bitTrie }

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

type hashTable struct {
	seed    maphash.Seed
	buckets []*chained
}

type chained struct {
	key  string
	hash uint64
	next *chained
}

func newHashTable(keys ...string) *hashTable {
	t := &hashTable{seed: maphash.MakeSeed(), buckets: make([]*chained, 3)}
	for _, key := range keys {
		hash := maphash.String(t.seed, key)
		t.buckets[hash%3] = &chained{key, hash, t.buckets[hash%3]}
	}
	return t
}

type folder struct {
	name     string
	parent   *folder
	children map[string]*folder
}

// folders returns the root of /a/b and an index that has b, or a copy of it.
func folders(copied, wrongParent bool) []*folder {
	root := &folder{name: "/"}
	a := &folder{name: "a", parent: root}
	b := &folder{name: "b", parent: a}
	root.children, a.children = map[string]*folder{"a": a}, map[string]*folder{"b": b}
	if wrongParent {
		b.parent = root
	}
	if copied {
		return []*folder{root, {name: "b", parent: a}}
	}
	return []*folder{root, b}
}

// members returns a set whose keys lead back to it.
func members(names ...string) map[*thing]bool {
	set := map[*thing]bool{}
	for _, name := range names {
		set[&thing{name: name, held: set}] = true
	}
	return set
}

var thisPackage = reflect.TypeFor[thing]().PkgPath()

func ownRule(local ...string) *Rule {
	return &Rule{Modules: []string{thisPackage}, Package: thisPackage, Local: local}
}

// distinct compares two values as the judge does, after their images have crossed processes.
func distinct(t *testing.T, r *Rule, a, b any) []Difference {
	t.Helper()
	var sides [2]*Image
	for i, value := range []any{a, b} {
		m, _ := r.Read(value)
		var err error
		if sides[i], err = Decode(Encode(m)); err != nil {
			t.Fatal(err)
		}
	}
	return Distinct(sides[0], sides[1])
}

func kindsOf(found []Difference) string {
	var kinds []string
	for _, d := range found {
		kinds = append(kinds, "x"+d.Kind)
	}
	slices.Sort(kinds)
	return strings.Join(slices.Compact(kinds), " ")
}

// Each guess has a pair that it excuses, and a similar one that it must not.
func TestLayouts(t *testing.T) {
	for _, c := range []struct {
		name    string
		pair    [2]any
		library bool
		local   []string
		// want has the kinds of the differences.
		want string
	}{
		{name: "search tree", pair: chains(9, 9, 9)},
		{name: "other key", pair: [2]any{balanced(9, 9), &ranked{"a", 9, nil, nil}}, want: "x[*]"},
		{name: "height", pair: [2]any{balanced(2, 1), lopsided(3, 2, 1)}},
		{name: "height from 0", pair: [2]any{balanced(1, 0), lopsided(2, 1, 0)}},
		{name: "lost height", pair: [2]any{balanced(2, 1), balanced(0, 0)}, want: "x[*].rank"},
		{name: "size", pair: [2]any{balanced(3, 1), lopsided(3, 2, 1)}},
		{name: "AA level", pair: [2]any{balanced(2, 1), lopsided(1, 2, 1)}},
		{name: "AVL", pair: chains(-1, 1, 0)},
		{name: "mirrored AVL", pair: chains(1, -1, 0)},
		{name: "data that looks derived", pair: chains(2, 1, 0), want: "x[*].rank"},
		{name: "equal data that looks derived", pair: [2]any{&ranked{"b", 2, &ranked{key: "a", rank: 1}, nil},
			&ranked{"a", 1, nil, &ranked{key: "b", rank: 2}}}},
		{name: "priority", pair: chains(70, 80, 9), want: "x[*].rank"},
		{name: "local priority", pair: chains(70, 80, 9), local: []string{thisPackage + ".ranked.rank"}},
		{name: "library's priority", pair: chains(70, 80, 9), library: true},
		{name: "red-black", pair: [2]any{twoColored("b", "a", true), twoColored("a", "b", true)}},
		{name: "painted", pair: [2]any{twoColored("b", "a", true), twoColored("a", "b", false)}, want: "x[*][*].red"},
		{name: "lost parent", pair: [2]any{twoColored("b", "a", true), orphaned()}, want: "x[*][*]"},
		{name: "place in a list", pair: [2]any{phrase("a", "b")[0], phrase("a", "b")[1]}, want: "x.left x.right x.text"},
		{name: "trie", pair: [2]any{&ranked{left: &ranked{}}, &ranked{right: &ranked{}}}, want: "x[*]"},

		{name: "skip list", pair: [2]any{skipList(1, 1, "b"), skipList(2, 2, "b")}},
		{name: "skip list's key", pair: [2]any{skipList(1, 1, "b"), skipList(2, 2, "c")}, want: "x.key"},
		{name: "player's level", pair: [2]any{skipList(1, 30, "b"), skipList(1, 40, "b")}, want: "x.level"},
		{name: "graph", pair: [2]any{&tower{next: []*tower{{}, {key: "a"}}}, &tower{next: []*tower{{}, {key: "b"}}}},
			want: "x.key"},
		{name: "lanes", pair: [2]any{newRoad(1, 2), newRoad(1, 3)}, want: "x.lanes[*].cars"},
		{name: "menus", pair: [2]any{&site{[]menu{{}, {clicks: 1}}}, &site{[]menu{{}, {clicks: 2}}}},
			want: "x.links[*].clicks"},
		{name: "scratch", pair: [2]any{&towers{seed: 1}, &towers{seed: 2}}, want: "x.seed"},
		{name: "library's scratch", pair: [2]any{&towers{seed: 1}, &towers{head: nil, seed: 2, update: []*tower{{}}}},
			library: true},

		{name: "B-tree", pair: [2]any{pages(1, 1, 2, 3, 4), pages(2, 1, 2, 3, 4)}},
		{name: "B-tree and leaf", pair: [2]any{pages(1, 1, 2, 3), &page{3, []int{1, 2, 3}, nil}}},
		{name: "B-tree's item", pair: [2]any{pages(1, 1, 2, 3, 4), pages(2, 1, 2, 3, 5)}, want: "x.items[*]"},
		{name: "B-tree's flags", pair: [2]any{blocks(true, true), blocks(true, false)}, want: "x.isLeaf"},
		{name: "flagged B-tree and leaf", pair: [2]any{blocks(true, true), &block{items: []int{1, 2, 3}, isLeaf: true}}},
		{name: "no B-tree", pair: [2]any{&page{1, []int{1}, []*page{{1, []int{2}, nil}}},
			&page{1, []int{2}, []*page{{1, []int{1}, nil}}}}, want: "x.items[*]"},

		{name: "heap", pair: [2]any{newScheduler(1, false, "a", "b"), newScheduler(1, false, "b", "a")}},
		{name: "heap in a cycle", pair: [2]any{newScheduler(1, true, "a", "b", "c"), newScheduler(1, true, "a", "c", "b")}},
		{name: "lost index", pair: [2]any{newScheduler(1, false, "a", "b"), newScheduler(0, false, "a", "b")},
			want: "x.byName[*].index"},
		{name: "struct heap", pair: [2]any{&numberQueue{[]int{1, 2}}, &numberQueue{[]int{2, 1}}}},
		{name: "embedded heap", pair: [2]any{&journal{nil, []int{1, 2}}, &journal{nil, []int{2, 1}}}, want: "x.lines"},
		{name: "library's heap", pair: [2]any{newListHeap(1, 2), newListHeap(2, 1)}, library: true},
		{name: "library's heap's item", pair: [2]any{newListHeap(1, 2), newListHeap(3, 1)}, library: true, want: "x.list[*]"},
		{name: "only called a heap", pair: [2]any{newListHeap(1, 2), newListHeap(2, 1)}, want: "x.list.elements"},

		{name: "hash table", pair: [2]any{newHashTable("a", "b", "c", "d"), newHashTable("d", "c", "b", "a")}},
		{name: "lost entry", pair: [2]any{newHashTable("a", "b", "c"), newHashTable("a", "b")}, want: "x.buckets[*]"},
		{name: "generator", pair: [2]any{rand.NewPCG(1, 1), rand.NewPCG(1, 2)}},

		{name: "copy in a cycle", pair: [2]any{folders(false, false), folders(true, false)}},
		{name: "keys in a cycle", pair: [2]any{members("a", "b", "c"), members("c", "b", "a")}},
		{name: "other key in a cycle", pair: [2]any{members("a"), members("b")}, want: "x[*].key.name"},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := ownRule(c.local...)
			if c.library {
				r = &Rule{}
			}
			if got := kindsOf(distinct(t, r, c.pair[0], c.pair[1])); got != c.want {
				t.Errorf("found %q, want %q", got, c.want)
			}
		})
	}
}

func TestLinksThatAreData(t *testing.T) {
	for name, pair := range map[string][2]any{
		"trie without values": {&bitTrie{[2]*bitTrie{0: {}}}, &bitTrie{[2]*bitTrie{1: {}}}},
		"lost link back":      {phrase("a", "b")[0], &word{text: "a", right: &word{text: "b"}}},
		"parents in a B-tree": {blocks(true, true), blocks(false, true)},
		"wrong parent":        {folders(false, false)[0], folders(false, true)[0]},
	} {
		if len(distinct(t, ownRule(), pair[0], pair[1])) == 0 {
			t.Errorf("%s: no difference", name)
		}
	}
}

func TestStrictTrees(t *testing.T) {
	minus := func(left, right *word) *word { return &word{"-", left, right} }
	a, b, c := &word{text: "a"}, &word{text: "b"}, &word{text: "c"}
	leaf := func(root string) any { return twoColored(root, "a", true)[0].left }
	tree := twoColored("b", "a", true)[0]

	r := ownRule()
	r.StrictTrees = true
	for _, c := range []struct {
		name   string
		pair   [2]any
		differ bool
	}{
		{name: "search tree", pair: chains(9, 9, 9)},
		{name: "red-black", pair: [2]any{twoColored("b", "a", true), twoColored("a", "b", true)}},
		{name: "expression", pair: [2]any{minus(minus(a, b), c), minus(a, minus(b, c))}, differ: true},
		{name: "above a pointer", pair: [2]any{leaf("b"), leaf("c")}, differ: true},
		{name: "target of a pointer", pair: [2]any{tree, tree.left}, differ: true},
	} {
		if found := distinct(t, r, c.pair[0], c.pair[1]); (len(found) > 0) != c.differ {
			t.Errorf("%s: found %q", c.name, kindsOf(found))
		}
	}
}

func TestSumWithLayout(t *testing.T) {
	r := ownRule()
	for name, pair := range map[string][2]any{
		"tree":        chains(9, 9, 9),
		"heap":        {jobs{{index: 1}, {}}, jobs{{}, {index: 1}}},
		"struct heap": {&numberQueue{[]int{1, 2}}, &numberQueue{[]int{2, 1}}},
	} {
		first, again, other := r.SumWithLayout(pair[0]), r.SumWithLayout(pair[0]), r.SumWithLayout(pair[1])
		if first != again || first == other {
			t.Errorf("%s: got %x, again %x, and %x for another layout", name, first, again, other)
		}
	}
}

func TestEntryOfAHashTableIsGatheredOnce(t *testing.T) {
	type entry struct {
		key           string
		next, another *entry
	}
	type table struct {
		seed    maphash.Seed
		buckets []*entry
	}
	const entries = 12
	var first *entry
	for range entries {
		first = &entry{"k", first, first}
	}

	m, _ := ownRule().Read(&table{maphash.MakeSeed(), []*entry{first}})
	if got := len(m.Parts[0].Parts); got != entries {
		t.Errorf("got %d entries", got)
	}
}

func TestSurveyNamesLayouts(t *testing.T) {
	type machine struct {
		tree   *ranked
		queue  jobs
		random *rand.Rand
	}
	_, s := ownRule().Read(&machine{tree: balanced(2, 1), queue: jobs{{}, {index: 1}}, random: nil})
	want := []string{"the order of a heap in machine.queue", "the shape of a binary tree in machine.tree",
		"the state of a random number generator in machine.random"}
	if !slices.Equal(s.Layouts, want) {
		t.Errorf("got %q", s.Layouts)
	}
}

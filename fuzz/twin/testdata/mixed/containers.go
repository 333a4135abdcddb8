package mixed

import (
	"container/heap"
	"hash/maphash"
	"math/rand/v2"
	"time"
)

// containers have layouts that depend on a source. With stamp, an element does too.
type containers struct {
	list  skipList
	tree  *treap
	queue queue
	table table
	graph *vertex
	other any
}

func elementOf(key string, stamp bool) string {
	if stamp {
		return key + time.Duration(rand.Int64()).String()
	}
	return key
}

type skipNode struct {
	key, value string
	level      int
	next       []*skipNode
}

type skipList struct {
	head  *skipNode
	level int
}

func (s *State) Skip(keys []string, stamp bool) {
	l := &s.list
	l.head = &skipNode{next: make([]*skipNode, 8)}
	for _, key := range keys {
		n := &skipNode{key: key, value: elementOf(key, stamp), next: make([]*skipNode, 1+rand.IntN(8))}
		n.level = len(n.next)
		l.level = max(l.level, n.level)
		for i := range n.next {
			before := l.head
			for before.next[i] != nil && before.next[i].key < key {
				before = before.next[i]
			}
			n.next[i], before.next[i] = before.next[i], n
		}
	}
}

type treap struct {
	key, value  string
	priority    int //lockstep:local
	left, right *treap
}

func (t *treap) insert(n *treap) *treap {
	switch {
	case t == nil:
		return n
	case n.key < t.key:
		if t.left = t.left.insert(n); t.left.priority > t.priority {
			top := t.left
			t.left, top.right = top.right, t
			return top
		}
	default:
		if t.right = t.right.insert(n); t.right.priority > t.priority {
			top := t.right
			t.right, top.left = top.left, t
			return top
		}
	}
	return t
}

func (s *State) Treap(keys []string, stamp bool) {
	for _, key := range keys {
		s.tree = s.tree.insert(&treap{key: key, value: elementOf(key, stamp), priority: rand.Int()})
	}
}

type item struct {
	key   string
	index int
}

type queue []*item

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].key < q[j].key }
func (q queue) Swap(i, j int)      { q[i], q[j] = q[j], q[i]; q[i].index, q[j].index = i, j }
func (q *queue) Push(x any)        { x.(*item).index = len(*q); *q = append(*q, x.(*item)) }
func (q *queue) Pop() any          { last := (*q)[len(*q)-1]; *q = (*q)[:len(*q)-1]; return last }

func (s *State) Heap() {
	for key := range s.values {
		heap.Push(&s.queue, &item{key: key})
	}
}

type table struct {
	seed    maphash.Seed
	buckets [8][]string
}

func (s *State) Table(keys []string) {
	s.table.seed = maphash.MakeSeed()
	for _, key := range keys {
		bucket := &s.table.buckets[maphash.String(s.table.seed, key)%8]
		*bucket = append(*bucket, key)
	}
}

// vertex looks like the node of a skip list, but all of its links are data.
type vertex struct {
	name string
	next []*vertex
}

func (s *State) Graph() {
	s.graph = &vertex{next: []*vertex{{name: "first"}}}
	for key := range s.values {
		s.graph.next = append(s.graph.next, &vertex{name: key})
	}
}

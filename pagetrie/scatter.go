package pagetrie

import "slices"

// batch is the number of entries inserted at a time: enough for their cache misses to overlap, and few enough for the
// prefetched nodes to stay in the L1 cache.
const batch = 64

// scattered reports whether Union should merge n into the other operand entry by entry, and if so returns n as a
// branch. That is the case if both operands are branches, n is at or below the other's level, n has at most a quarter
// as many entries, and all of n's children are buckets, so that the result could not share its subtrees anyway.
func scattered(n, into node) (*inner, bool) {
	x, ok := n.(*inner)
	if !ok || x.kids.leaves != nil || x.size > into.entries()/4 {
		return nil, false
	}
	if y, ok := into.(*inner); !ok || y.shift < x.shift {
		return nil, false
	}
	if slices.ContainsFunc(x.kids.mixed, heavy) {
		return nil, false
	}
	return x, true
}

// scatter inserts all entries of x, a branch that scattered has accepted, into n in batches. For a key that n already
// has, x's value replaces n's only if win is set.
func (u *union) scatter(n node, x *inner, win bool) node {
	var room [batch]Entry
	ents := room[:0]
	for _, kid := range x.kids.mixed {
		for rest := kid.(*bucket).ents(); len(rest) > 0; {
			fits := min(len(rest), batch-len(ents))
			ents, rest = append(ents, rest[:fits]...), rest[fits:]
			if len(ents) == batch {
				n, ents = u.warmPour(n, ents, win), ents[:0]
			}
		}
	}
	if len(ents) > 0 {
		n = u.warmPour(n, ents, win)
	}
	return n
}

// warmPour inserts the sorted entries ents, at most one batch of them, into n, as pour does. If there are more than
// two, it first prefetches the nodes that will be copied.
func (u *union) warmPour(n node, ents []Entry, win bool) node {
	if len(ents) > 2 {
		u.warm(n, ents)
	}
	fresh, _ := u.pour(n, ents, win)
	return fresh
}

// warm prefetches the nodes that pour will copy. It goes level by level over all of ents, so that their cache misses
// overlap.
func (u *union) warm(top node, ents []Entry) {
	var at [batch]node
	for i := range ents {
		at[i] = top
	}
	for deeper := true; deeper; {
		deeper = false
		for i := range ents {
			x, ok := at[i].(*inner)
			if !ok {
				continue
			}
			if k := x.rank(x.slot(ents[i].Key)); k > 0 {
				at[i], deeper = x.kids.at(k-1), true
			} else {
				at[i] = nil
			}
		}
	}
	for i := range ents {
		switch x := at[i].(type) {
		case *leaf:
			u.touched += x.touch()
		case *bucket:
			u.touched += x.touch()
		}
	}
}

// The touch methods prefetch by reading one word of each 64-byte cache line. Their results are meaningless.

func (l *leaf) touch() uint64 {
	sum := l.base
	for i := 0; i < fanOut; i += 8 {
		sum += uint64(l.vals[i])
	}
	return sum + uint64(l.vals[fanOut-1])
}

func (b *bucket) touch() uint64 {
	sum := b.token
	for i := 0; i < bucketMax; i += 4 {
		sum += b.room[i].Key
	}
	return sum
}

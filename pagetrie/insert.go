package pagetrie

// effect describes how an edit changed a subtree.
type effect uint8

const (
	unchanged effect = iota // the key already had that value; nothing was copied
	replaced                // the key's value was replaced
	added                   // the key is new
)

// insert inserts e into n. It modifies the nodes that token owns in place, and copies the others. Token 0 owns no
// nodes.
func insert(n node, e Entry, token uint64) (node, effect) {
	switch x := n.(type) {
	case *inner:
		if x.matches(e.Key) {
			return x.insert(e, token)
		}
		return join(x, newBucket([]Entry{e}, token), token), added
	case *stored:
		if !x.matches(e.Key) {
			return join(x, newBucket([]Entry{e}, token), token), added
		}
		// Keep the placeholder if nothing changes, so that the parent is not copied.
		if y, eff := x.open().insert(e, token); eff != unchanged {
			return y, eff
		}
		return x, unchanged
	case *leaf:
		if (e.Key ^ x.base) < fanOut { // the key is in the leaf's block
			return x.insert(e, token)
		}
		return join(x, newBucket([]Entry{e}, token), token), added
	case *bucket:
		at, found := x.search(e.Key)
		if found {
			return x.set(at, e.Value, token)
		}
		if x.fitsIn(at, e.Key) {
			return x.add(at, e, token), added
		}
		// The entries no longer form a bucket. Their shape follows from their keys alone.
		var room [bucketMax + 1]Entry
		return shape(x.burst(at, e, &room), token), added
	}
	return newBucket([]Entry{e}, token), added
}

func (l *leaf) insert(e Entry, token uint64) (*leaf, effect) {
	s := uint(e.Key) & slotMask
	had := l.present.has(s)
	if had && l.vals[s] == e.Value {
		return l, unchanged
	}

	c := l.own(token)
	c.vals[s] = e.Value
	c.stale |= uint32(bit(s))
	if had {
		return c, replaced
	}
	c.present |= bit(s)
	return c, added
}

// insert inserts e into the branch x. The key must have x's prefix.
func (x *inner) insert(e Entry, token uint64) (*inner, effect) {
	s := x.slot(e.Key)
	i := x.rank(s) - 1

	if x.starts.has(s) {
		if kid := x.kids.at(i); heavy(kid) {
			fresh, eff := insert(kid, e, token)
			if eff == unchanged {
				return x, unchanged
			}
			y := x.setKid(i, s, fresh, token)
			if eff == added {
				y.size++
			}
			return y, eff
		}
		return x.insertBucket(i, e, token)
	}

	// No child starts at s, but a bucket can span several slots.
	if i, ok := x.bucketFor(s, i); ok {
		return x.insertBucket(i, e, token)
	}
	y := x.splice(0, bit(s), []node{newBucket([]Entry{e}, token)}, token)
	y.size++
	return y, added
}

// bucketFor returns the index of the existing child bucket into which a new key in slot s must go, or false if there is
// none. No child may start at s, and i must be the index of the last child that starts below s, or -1. Only the
// children on either side of s are candidates. A bucket covers the largest aligned power-of-two range of slots that
// contains no other child. So bucketFor finds the smallest aligned range that spans s and the candidate's first slot,
// and chooses the candidate if no other child starts in it. That needs only x.starts, so the bucket is not loaded.
func (x *inner) bucketFor(s uint, i int) (int, bool) {
	if i >= 0 && !heavy(x.kids.at(i)) {
		start := (x.starts & below(s)).highest()
		if (x.starts & buddies(start, s)).count() == 1 {
			return i, true
		}
	}

	i++
	if i < x.kids.count() && !heavy(x.kids.at(i)) {
		start := (x.starts &^ upTo(s)).lowest()
		if (x.starts & buddies(s, start)).count() == 1 {
			return i, true
		}
	}
	return 0, false
}

// insertBucket inserts e into child i, the bucket that covers e's slot. It splits the bucket if it overflows.
func (x *inner) insertBucket(i int, e Entry, token uint64) (*inner, effect) {
	b := x.kids.at(i).(*bucket)
	start := x.slot(b.ents()[0].Key)
	at, found := b.search(e.Key)
	if found {
		fresh, eff := b.set(at, e.Value, token)
		if eff == unchanged {
			return x, unchanged
		}
		return x.setKid(i, start, fresh, token), eff
	}

	var y *inner
	if b.fitsIn(at, e.Key) {
		fresh := b.add(at, e, token)
		// A bucket starts at the slot of its first key, so a new first key may move it.
		if s := x.slot(e.Key); s < start {
			y = x.splice(bit(start), bit(s), []node{fresh}, token)
		} else {
			y = x.setKid(i, start, fresh, token)
		}
	} else {
		var room [bucketMax + 1]Entry
		var parts slots
		parts.split(b.burst(at, e, &room), x.shift, token)
		y = x.splice(bit(start), parts.starts, parts.kids[:parts.n], token)
	}
	y.size++
	return y, added
}

// fitsIn reports whether key can be inserted before entry i without making b too large for a bucket, or giving it so
// many keys in one aligned block that they must become a leaf.
func (b *bucket) fitsIn(i int, key uint64) bool {
	if len(b.ents()) == bucketMax {
		return false
	}

	// Count the keys in key's block. They are sorted, so they lie around i.
	from, to := i, i
	for from > 0 && b.ents()[from-1].Key^key < fanOut {
		from--
	}
	for to < len(b.ents()) && b.ents()[to].Key^key < fanOut {
		to++
	}
	return to-from+1 < crowd
}

// own returns a bucket that the builder with this token may modify: b if that builder created it, otherwise a copy.
// It invalidates the cached digest.
func (b *bucket) own(token uint64) *bucket {
	if token == 0 || b.token != token {
		return newBucket(b.ents(), token)
	}
	b.state.Store(unknown)
	return b
}

// set changes the value of entry i.
func (b *bucket) set(i int, v Value, token uint64) (*bucket, effect) {
	if b.room[i].Value == v {
		return b, unchanged
	}
	c := b.own(token)
	c.room[i].Value = v
	return c, replaced
}

// add inserts e before entry i. The result must still be a valid bucket; see fitsIn.
func (b *bucket) add(i int, e Entry, token uint64) *bucket {
	c := b.own(token)
	c.n++
	copy(c.room[i+1:c.n], c.room[i:])
	c.room[i] = e
	return c
}

// burst returns a copy of b's entries, with e inserted before entry i, for an insertion that overflows b. The copy uses
// room as its storage, and b is not modified.
func (b *bucket) burst(i int, e Entry, room *[bucketMax + 1]Entry) []Entry {
	all := room[:len(b.ents())+1]
	copy(all, b.ents()[:i])
	all[i] = e
	copy(all[i+1:], b.ents()[i:])
	return all
}

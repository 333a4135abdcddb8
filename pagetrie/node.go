package pagetrie

import (
	"math/bits"
	"sync/atomic"
)

// These constants determine the shape, and so the root, of every map. Changing one changes the format; see doc.go.
const (
	fanBits    = 5            // key bits that one branch splits on (a digit)
	fanOut     = 1 << fanBits // slots in a branch; keys in an aligned block
	slotMask   = fanOut - 1
	bucketMax  = 29 // entries that fit in a bucket
	crowd      = 16 // least entries in one block that form a leaf
	groupBits  = 3  // a digest group is 8 adjacent slots
	groupSize  = 1 << groupBits
	groupCount = fanOut >> groupBits // digest groups of a branch or leaf
	allStale   = 1<<fanOut - 1
)

// bitmap has one bit per slot.
type bitmap uint32

func (b bitmap) count() int      { return bits.OnesCount64(uint64(b)) }
func (b bitmap) has(s uint) bool { return b>>(s&slotMask)&1 != 0 }
func (b bitmap) lowest() uint    { return uint(bits.TrailingZeros64(uint64(b))) }
func (b bitmap) highest() uint   { return uint(bits.Len64(uint64(b)) - 1) }

// group returns the slots of digest group g, as bits 0 to 7.
func (b bitmap) group(g int) bitmap { return b >> (g << groupBits) & (1<<groupSize - 1) }

func bit(s uint) bitmap   { return 1 << (s & slotMask) }
func below(s uint) bitmap { return bit(s) - 1 }                            // slots 0 .. s-1
func upTo(s uint) bitmap  { return ^bitmap(0) >> (slotMask - s&slotMask) } // slots 0 .. s

// buddies returns, as a bitmap, the smallest range of slots that contains both slots a and b, among the ranges whose
// length is a power of two and whose start is a multiple of that length.
func buddies(a, b uint) bitmap {
	width := uint(1) << bits.Len64(uint64(a^b))
	return upTo(width-1) << (a &^ (width - 1) & slotMask)
}

// groupsOf returns the set of digest groups that contain a slot of b.
func groupsOf(b bitmap) uint32 {
	var g uint32
	for i := range groupCount {
		if b.group(i) != 0 {
			g |= 1 << i
		}
	}
	return g
}

// node is a subtree: a *bucket, a *leaf, an *inner, or a *stored branch that is loaded on demand. nil is the empty
// subtree. A set of entries is called light if it fits in a bucket: it has at most bucketMax entries, and fewer than
// crowd in any aligned block of fanOut keys. Every node other than a bucket is called heavy: its entries are not light,
// and it lies within one slot of every branch above it.
type node interface {
	entries() int   // exact number of entries in the subtree
	anchor() uint64 // a bucket's lowest key, or the prefix of any other node
}

// bucket is a small subtree, stored as entries in ascending key order. It has no pointers, so the garbage collector
// does not scan it. It always has the maximum capacity, so in-place edits never reallocate it.
type bucket struct {
	token  uint64
	state  atomic.Uint32 // whether digest is valid: unknown, written or known
	n      int32
	digest Hash // the digest of the contents, computed on demand
	room   [bucketMax]Entry
}

// The values of bucket.state. The goroutine that changes it from unknown to written stores the digest and then sets it
// to known. Only then may other goroutines read the digest.
const (
	unknown = iota
	written
	known
)

func (b *bucket) ents() []Entry { return b.room[:b.n] }

// leaf holds the values of an aligned block of fanOut adjacent keys, of which at least crowd are present.
type leaf struct {
	digests atomic.Pointer[digests]
	base    uint64 // the block's first key, a multiple of fanOut
	token   uint64
	stale   uint32 // bitmap of the slots changed since digests was computed
	present bitmap
	vals    [fanOut]Value // zero where not present
}

// inner is a branch node. Its keys share the prefix base, and the next fanBits bits select one of fanOut slots. It has
// at least 2 children, and too many entries for a bucket (see node). The bitmap starts has a bit for the first slot of
// each child: child i begins at the i-th set bit, and is responsible for the keys up to the next one.
type inner struct {
	kids    kids
	base    uint64 // the prefix: key bits above the branching digit, zeros below
	starts  bitmap
	shift   uint8 // position of the branching digit: a multiple of fanBits, at least fanBits
	digests atomic.Pointer[branchDigests]
	token   uint64
	size    int    // number of entries in the subtree
	stale   uint32 // bitmap of the slots whose child changed since digests was computed
}

func (b *bucket) entries() int { return int(b.n) }
func (l *leaf) entries() int   { return l.present.count() }
func (x *inner) entries() int  { return x.size }

func (b *bucket) anchor() uint64 { return b.room[0].Key }
func (l *leaf) anchor() uint64   { return l.base }
func (x *inner) anchor() uint64  { return x.base }

// heavy reports whether n is not a bucket. It does not read the node.
func heavy(n node) bool {
	_, light := n.(*bucket)
	return !light
}

// search returns the position of key in b, or where it would go.
func (b *bucket) search(key uint64) (at int, found bool) {
	at = searchEntries(b.ents(), key)
	return at, at < len(b.ents()) && b.ents()[at].Key == key
}

// searchEntries returns how many entries of the ascending ents are below key. The last steps compare without branches
// and independently of each other, so that the cache misses of a cold bucket overlap.
func searchEntries(ents []Entry, key uint64) int {
	skipped := 0
	for len(ents) > bucketMax+1 {
		half := len(ents) / 2
		if ents[half].Key < key {
			ents, skipped = ents[half+1:], skipped+half+1
		} else {
			ents = ents[:half]
		}
	}
	at := uint64(0)
	for i := 3; i < len(ents); i += 4 {
		_, isBelow := bits.Sub64(ents[i].Key, key, 0)
		at += 4 * isBelow
	}
	rest := ents[at:]
	if len(rest) > 3 {
		rest = rest[:3]
	}
	for i := range rest {
		_, isBelow := bits.Sub64(rest[i].Key, key, 0)
		at += isBelow
	}
	return skipped + int(at)
}

func (l *leaf) has(key uint64) bool { return (key^l.base) < fanOut && l.present.has(uint(key)) }

func (l *leaf) get(key uint64) (Value, bool) {
	if !l.has(key) {
		return 0, false
	}
	return l.vals[key&slotMask], true
}

func (x *inner) slot(key uint64) uint { return uint(key>>(x.shift&63)) & slotMask }

// matches reports whether key has the prefix of x. It is Okasaki & Gill's matchPrefix.
func (x *inner) matches(key uint64) bool { return (key^x.base)>>(x.shift&63) < fanOut }

// rank returns the number of children that start at or below slot s. Only child rank-1 can hold the keys of s.
func (x *inner) rank(s uint) int { return (x.starts & upTo(s)).count() }

// digitShift returns the shift of the fanBits-wide digit that contains bit b of a key.
func digitShift(b int) uint8 { return uint8(b / fanBits * fanBits) }

// prefixAbove clears the digit at shift and all below it.
func prefixAbove(key uint64, shift uint8) uint64 { return key &^ (1<<(shift+fanBits) - 1) }

// newBucket returns a bucket with a copy of ents, which must be sorted and fit in one bucket.
func newBucket(ents []Entry, token uint64) *bucket {
	b := &bucket{token: token, n: int32(len(ents))}
	copy(b.room[:], ents)
	return b
}

// newLeaf makes a leaf of ents, which are ascending and in one block.
func newLeaf(ents []Entry, token uint64) *leaf {
	l := &leaf{base: ents[0].Key &^ slotMask, token: token, stale: allStale}
	for _, e := range ents {
		l.present |= bit(uint(e.Key))
		l.vals[e.Key&slotMask] = e.Value
	}
	return l
}

// own returns a leaf that the holder of token may modify in place: l itself if it has that token, and otherwise a copy.
func (l *leaf) own(token uint64) *leaf {
	if token != 0 && l.token == token {
		return l
	}
	// Load stale before digests. If another goroutine publishes new digests between the two loads, the only effect is
	// that some slots are hashed again.
	stale := atomic.LoadUint32(&l.stale)
	c := &leaf{base: l.base, token: token, stale: stale, present: l.present, vals: l.vals}
	if d := l.digests.Load(); d != nil {
		c.digests.Store(d)
	}
	return c
}

// own returns a branch that the holder of token may modify in place: x itself if it has that token, and otherwise a
// copy.
func (x *inner) own(token uint64) *inner {
	if token != 0 && x.token == token {
		return x
	}
	var c *inner
	if x.kids.leaves != nil {
		c = allocTwig(len(x.kids.leaves))
		copy(c.kids.leaves, x.kids.leaves)
	} else {
		c = allocInner(len(x.kids.mixed))
		copy(c.kids.mixed, x.kids.mixed)
	}
	c.inheritFrom(x, token)
	return c
}

// inheritFrom copies all fields except the children from x to the new branch c.
func (c *inner) inheritFrom(x *inner, token uint64) {
	c.stale = atomic.LoadUint32(&x.stale) // must be loaded before x.digests; see leaf.own
	c.base, c.token, c.size, c.starts, c.shift = x.base, token, x.size, x.starts, x.shift
	if d := x.digests.Load(); d != nil {
		c.digests.Store(d)
	}
}

// setKid replaces child i with n. Both must start at slot s.
func (x *inner) setKid(i int, s uint, n node, token uint64) *inner {
	l, isLeaf := n.(*leaf)
	switch {
	case x.kids.leaves != nil && isLeaf:
		x = x.own(token)
		x.kids.leaves[i] = l
	case x.kids.leaves == nil && (!isLeaf || isLeafNode(x.kids.mixed[i])):
		x = x.own(token)
		x.kids.mixed[i] = n
	default: // the children may have to switch between kids.leaves and kids.mixed
		return x.splice(bit(s), bit(s), []node{n}, token)
	}
	x.stale |= uint32(bit(s))
	return x
}

// splice returns x with some children replaced. The first bitmap marks the starting slots of the children to remove,
// and the second those of the given nodes, which are added. The removed and added children must all lie between the
// same two remaining children.
func (x *inner) splice(gone, starts bitmap, all []node, token uint64) *inner {
	i := (x.starts & below((gone | starts).lowest())).count()
	tail := i + gone.count()
	n := x.kids.count() - gone.count() + len(all)
	y := x
	if token != 0 && x.token == token && x.kids.leaves == nil && n <= cap(x.kids.mixed) && !allLeaves(all) {
		was := x.kids.mixed
		y.kids.mixed = was[:n]
		copy(y.kids.mixed[i+len(all):], was[tail:])
		copy(y.kids.mixed[i:], all)
		clear(was[min(n, len(was)):])
	} else {
		var room [fanOut]node
		before, after := x.kids.part(0, i), x.kids.part(tail, x.kids.count())
		y = newInner(after.appendTo(append(before.appendTo(room[:0]), all...)))
		y.inheritFrom(x, token)
	}
	y.stale |= uint32(gone | starts)
	y.starts = y.starts&^gone | starts
	return y
}

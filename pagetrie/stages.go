package pagetrie

import "sync/atomic"

const (
	maxHeight = 64/fanBits + 2 // greater than any height
	stageSize = 64             // the most nodes that are hashed in one batch
)

// stages queues the nodes whose digests are to be computed, with one queue (stage) for each height. Leaves and buckets
// are hashed first, and a branch only after its children. Nodes of one height do not depend on each other, so they are
// processed in batches of stageSize: first all loads, then all hashes, several at a time.
//
//	height 2          x              a stage runs when it is full or when one above it
//	height 1      x       x          is to run, so those below are always done first
//	height 0    l l l   l b l
type stages struct {
	lanes    lanes
	leaves   []*leaf
	buckets  []*bucket
	branches [maxHeight][]*inner // indexed by height; 0 is not used

	stale       [stageSize]bitmap // stale slots of each node in the batch, read before its digests (see leaf.own)
	freshLeaf   [stageSize]*digests
	freshBranch [stageSize]*branchDigests
	freshBucket [stageSize]Hash
	wanted      []Value // the values that hashWanted will hash
	hashes      []Hash
	touched     byte
}

// collect queues n and its descendants for hashing, unless their digests are already cached. It returns n's height.
func (d *digester) collect(n node) int {
	switch x := n.(type) {
	case *bucket:
		if x.state.Load() != known {
			d.buckets = append(d.buckets, x)
			if len(d.buckets) == stageSize {
				d.runBottom()
			}
		}
	case *leaf:
		if atomic.LoadUint32(&x.stale) != 0 {
			d.leaves = append(d.leaves, x)
			if len(d.leaves) == stageSize {
				d.runBottom()
			}
		}
	case *inner:
		return d.collectBranch(x)
	}
	return 0
}

func (d *digester) collectBranch(x *inner) int {
	stale := bitmap(atomic.LoadUint32(&x.stale))
	if stale == 0 {
		return 0
	}

	// Only the children in stale slots can lack a digest. The height counts only queued nodes.
	height := 0
	for rest := stale & x.starts; rest != 0; rest &= rest - 1 {
		height = max(height, d.collect(x.kids.at((x.starts & below(rest.lowest())).count())))
	}
	height++

	d.branches[height] = append(d.branches[height], x)
	if len(d.branches[height]) == stageSize {
		d.finish(height)
	}
	return height
}

// finish computes the digests of all queued nodes up to the given height, from the bottom up.
func (d *digester) finish(height int) {
	d.runBottom()
	for h := 1; h <= min(height, maxHeight-1); h++ {
		d.runBranches(h)
	}
}

func (d *digester) end(message []byte, digest *Hash) {
	d.calls++
	d.lanes.end(message, digest)
}

// runBottom computes the digests of the queued leaves and buckets. Their values go to the hasher in one batch, so that
// it can hash many at once. There are several passes over the nodes, so that the cache misses of each pass overlap.
func (d *digester) runBottom() {
	d.wantLeaves()
	ofLeaves := len(d.wanted)
	for _, b := range d.buckets {
		for _, e := range b.ents() {
			d.wanted = append(d.wanted, e.Value)
		}
	}

	hashes := d.hashWanted()
	d.runLeaves(hashes[:ofLeaves])
	d.runBuckets(hashes[ofLeaves:])
}

// wantLeaves queues the values in the stale groups of the queued leaves.
func (d *digester) wantLeaves() {
	for i, l := range d.leaves {
		d.stale[i] = bitmap(atomic.LoadUint32(&l.stale))
		d.freshLeaf[i] = l.digests.Load()
	}
	for i := range d.leaves {
		d.touched += d.freshLeaf[i].touch()
	}

	// Other goroutines may be reading the cached digests, so the new ones go into a copy.
	for i, l := range d.leaves {
		d.freshLeaf[i] = d.freshLeaf[i].copy()
		for groups := groupsOf(d.stale[i]) & groupsOf(l.present); groups != 0; groups &= groups - 1 {
			d.wantGroup(l, bitmap(groups).lowest())
		}
	}
}

// runLeaves computes the digests of the queued leaves from the hashes of the values that wantLeaves queued.
func (d *digester) runLeaves(hashes []Hash) {
	for i, l := range d.leaves {
		for groups := groupsOf(d.stale[i]) & groupsOf(l.present); groups != 0; groups &= groups - 1 {
			g := int(bitmap(groups).lowest())
			mask := l.present.group(g)
			n := mask.count()
			d.end(appendGroup(d.lanes.begin(), kindLeafGroup, mask, hashes[:n]), &d.freshLeaf[i].groups[g])
			hashes = hashes[n:]
		}
	}
	d.lanes.run()

	// A leaf's digest hashes its groups' hashes, so it needs a second run.
	for i, l := range d.leaves {
		fresh := d.freshLeaf[i]
		d.end(appendLeaf(d.lanes.begin(), l.base, l.present, &fresh.groups), &fresh.node)
	}
	d.lanes.run()

	for i, l := range d.leaves {
		l.publish(d.freshLeaf[i])
	}
	clear(d.freshLeaf[:len(d.leaves)])
	clear(d.leaves)
	d.leaves = d.leaves[:0]
}

func (d *digester) wantGroup(l *leaf, g uint) {
	for rest := l.present.group(int(g)); rest != 0; rest &= rest - 1 {
		d.wanted = append(d.wanted, l.vals[(g<<groupBits+rest.lowest())&slotMask])
	}
}

// hashWanted returns the hashes of the queued values and clears the queue.
func (d *digester) hashWanted() []Hash {
	n := len(d.wanted)
	if n == 0 {
		return nil
	}
	d.values += n
	if n > cap(d.hashes) {
		d.hashes = make([]Hash, cap(d.wanted))
	}
	if batch, ok := d.hasher.(BatchHasher); ok {
		batch.HashValues(d.wanted, d.hashes[:n])
	} else {
		for i, v := range d.wanted {
			d.hashes[i] = d.hasher.HashValue(v)
		}
	}
	d.wanted = d.wanted[:0]
	return d.hashes[:n]
}

// runBuckets computes the digests of the queued buckets from the hashes of their values.
func (d *digester) runBuckets(hashes []Hash) {
	for i, b := range d.buckets {
		n := len(b.ents())
		d.end(appendBucket(d.lanes.begin(), b.ents(), hashes[:n]), &d.freshBucket[i])
		hashes = hashes[n:]
	}
	d.lanes.run()
	for i, b := range d.buckets {
		b.publish(&d.freshBucket[i])
	}
	clear(d.buckets)
	d.buckets = d.buckets[:0]
}

// runBranches computes the digests of the queued branches of one height. Their children's digests must be known.
func (d *digester) runBranches(height int) {
	all := d.branches[height]
	for i, x := range all {
		d.stale[i] = bitmap(atomic.LoadUint32(&x.stale))
		d.freshBranch[i] = x.digests.Load()
	}

	// Prefetch the cached digests of all nodes first, so that the cache misses overlap.
	for i := range all {
		d.touched += d.freshBranch[i].touch()
	}
	for i := range all {
		d.touched += d.freshBranch[i].touchKids(groupsOf(d.stale[i]))
	}

	for i, x := range all {
		fresh := d.freshBranch[i].copy()
		d.freshBranch[i] = fresh
		for rest := groupsOf(d.stale[i]) & groupsOf(x.starts); rest != 0; rest &= rest - 1 {
			g := bitmap(rest).lowest()
			d.renewKids(x, fresh, g, d.stale[i])
			d.end(appendKidGroup(d.lanes.begin(), x.starts.group(int(g)), fresh.kids[g]), &fresh.groups[g])
		}
	}
	d.lanes.run()

	// A branch's digest hashes its groups' hashes, so it needs a second run.
	for i, x := range all {
		fresh := d.freshBranch[i]
		d.end(appendBranch(d.lanes.begin(), x.base, x.shift, x.starts, &fresh.groups), &fresh.node)
	}
	d.lanes.run()

	for i, x := range all {
		x.publish(d.freshBranch[i])
	}
	clear(d.freshBranch[:len(all)])
	clear(all)
	d.branches[height] = all[:0]
}

// renewKids updates fresh, the new digests of the branch x, with the digests of x's children in group g. It reads only
// the children whose slots are in stale.
func (d *digester) renewKids(x *inner, fresh *branchDigests, g uint, stale bitmap) {
	kids := fresh.kids[g].copy()
	fresh.kids[g] = kids
	first := g << groupBits
	for rest := (stale & x.starts).group(int(g)); rest != 0; rest &= rest - 1 {
		s := rest.lowest()
		kids[s&(groupSize-1)] = d.settled(x.kids.at((x.starts & below(first+s)).count()))
	}
}

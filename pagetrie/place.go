package pagetrie

import "fmt"

// opened describes a branch of a remote map whose View has been received. As the views of its children arrive, it is
// used to check that they have the canonical shape.
type opened struct {
	base   uint64
	shift  uint8
	starts bitmap
	// light holds, for each slot, the number of entries in the child bucket that starts there, or 0 if no such bucket
	// has been received.
	light [fanOut]uint8
}

func newOpened(v *View) *opened {
	return &opened{base: v.Base, shift: v.Shift, starts: bitmap(v.Used)}
}

// place is the position of a node in another machine's trie: its parent branch, and the first slot that it covers
// there. The top node has a nil parent.
type place struct {
	in   *opened
	slot uint
}

// first returns the lowest key of the slot at which the node starts. A lookup of that key leads to the node.
func (p place) first() uint64 {
	if p.in == nil {
		return 0
	}
	return p.in.base | uint64(p.slot)<<p.in.shift
}

// last returns the highest key whose lookup leads to the node: the last one before the slot of its next sibling, or
// else the last one of its parent.
func (p place) last() uint64 {
	switch {
	case p.in == nil:
		return 1<<64 - 1
	case p.in.starts&^upTo(p.slot) == 0:
		return p.in.base | spanMask(p.in.shift)
	}
	return place{p.in, (p.in.starts &^ upTo(p.slot)).lowest()}.first() - 1
}

// admit checks that the node v may occupy this place in a canonical map: it starts in the slot, a leaf or branch covers
// no other slot, and a bucket overlaps no sibling. It records a bucket's size for opened.check. The view must have
// passed [View.check], but needs no hashes.
func (p place) admit(v *View) error {
	if p.in == nil {
		return nil
	}
	slotOf := func(key uint64) uint { return uint(key>>p.in.shift) & slotMask }
	ok := false
	switch v.Kind {
	case Bucket:
		lo, hi := v.Keys[0], v.Keys[len(v.Keys)-1]
		ok = (lo^p.first())>>p.in.shift == 0 && hi <= p.last() && (p.in.starts&buddies(p.slot, slotOf(hi))).count() == 1
		p.in.light[p.slot] = uint8(len(v.Keys))
	case Leaf:
		ok = (v.Base^p.first())>>p.in.shift == 0
	case Branch:
		ok = v.Shift < p.in.shift && (v.Base^p.first())>>p.in.shift == 0
	}
	if !ok {
		return fmt.Errorf("node of kind %d, base %#x, shift %d, keys %x does not belong at slot %d of the branch at key %#x, shift %d",
			v.Kind, v.Base, v.Shift, v.Keys, p.slot, p.in.base, p.in.shift)
	}
	return nil
}

// check returns an error if the branch is not canonical, because some of the child buckets seen so far would fit in one
// bucket.
func (o *opened) check() error {
	return o.checkRun(run{0, fanOut, o.shift})
}

func (o *opened) checkRun(r run) error {
	sum, n, light := 0, 0, true
	for rest := o.starts & buddies(r.from, r.from+r.width-1); rest != 0; rest &= rest - 1 {
		entries := o.light[rest.lowest()&slotMask]
		sum, n, light = sum+int(entries), n+1, light && entries > 0
	}
	if n < 2 {
		return nil
	}
	if light && sum <= bucketMax {
		return fmt.Errorf("branch at key %#x, shift %d: slots %d to %d have %d entries in %d buckets, want one bucket",
			o.base, o.shift, r.from, r.from+r.width-1, sum, n)
	}
	half := r.width / 2
	if err := o.checkRun(run{r.from, half, r.shift}); err != nil {
		return err
	}
	return o.checkRun(run{r.from + half, half, r.shift})
}

// maxNamed limits the number of nodes of a remote map whose digests one comparison may learn. It is enough for 60
// million scattered entries.
const maxNamed = 1 << 22

// foreignMap is a remote map whose nodes are verified as they arrive.
type foreignMap struct {
	digester
	remote  Remote
	entries uint64
	root    Hash
	named   uint64 // number of nodes whose digests have been received
	found   uint64 // number of entries in the nodes received
}

func newForeignMap(r Remote) foreignMap {
	f := foreignMap{remote: r, named: 1}
	f.entries, f.root = r.Head()
	return f
}

// fetch returns the views of the nodes at places, all of one depth, in one round trip. They have passed View.check.
func (f *foreignMap) fetch(places []place, depth int) ([]View, error) {
	refs := make([]Ref, len(places))
	for i, p := range places {
		refs[i] = Ref{Key: p.first(), Depth: uint8(depth)}
	}
	views, err := f.remote.Nodes(refs)
	if err != nil {
		return nil, fmt.Errorf("fetch nodes at depth %d: %w", depth, err)
	}
	if len(views) != len(refs) {
		return nil, fmt.Errorf("fetch nodes at depth %d: %d answers to %d questions", depth, len(views), len(refs))
	}
	for i := range views {
		if err := views[i].check(); err != nil {
			return nil, fmt.Errorf("fetch nodes at depth %d: %w", depth, err)
		}
	}
	return views, nil
}

// take verifies v, the received view of the node at p, and returns its digest. The digest must equal want, the one that
// the parent lists; the top node is checked against the map's root instead. take also checks the node's position, and
// that the map is no larger than it claims.
func (f *foreignMap) take(p place, v *View, want Hash) (Hash, error) {
	digest := f.foreign(v)
	if p.in == nil && f.seal(f.entries, digest) != f.root || p.in != nil && digest != want {
		return Hash{}, fmt.Errorf("remote node for key %#x: not the one that the root has", p.first())
	}
	if err := p.admit(v); err != nil {
		return Hash{}, err
	}
	if v.Kind == Branch {
		f.named += uint64(len(v.Hashes))
	} else {
		f.found += uint64(len(v.Hashes))
	}
	switch {
	case p.in == nil && !v.holds(f.entries):
		return Hash{}, fmt.Errorf("remote root is of %d entries, the topmost node is not", f.entries)
	case f.found > f.entries || f.named/2 >= f.entries:
		// Every branch has at least two children, so a map has fewer than twice as many nodes as entries.
		return Hash{}, fmt.Errorf("remote map of %d entries shows %d, in %d nodes", f.entries, f.found, f.named)
	case f.named > maxNamed:
		return Hash{}, fmt.Errorf("remote map: more than %d nodes differ", maxNamed)
	}
	return digest, nil
}

// holds reports whether v, judging by its size, could be the top node of a map with the given number of entries.
func (v *View) holds(entries uint64) bool {
	if v.Kind != Branch {
		return entries == uint64(len(v.Keys)+bitmap(v.Used).count())
	}
	return entries >= crowd && entries-1 <= spanMask(v.Shift)
}

// checkEmpty verifies a map that claims to have no entries.
func (f *foreignMap) checkEmpty() error {
	if f.root != f.digester.root(nil) {
		return fmt.Errorf("remote root %v is not that of an empty map", f.root)
	}
	return nil
}
